/** Half of the workers of a bench: `node worker-main.ts cell|plain|storing URL QUEUE CONCURRENCY`. */
import { hash } from 'node:crypto';
import { benchTask, runWorker } from '@cell/task';
import { jetstream } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';

/** Of messages that a worker has asked for and not yet done. */
const PULLED_MAX = 100;

const [kind, url = '', queue = '', concurrency = '1'] = process.argv.slice(2);
const end = new AbortController();
process.on('SIGTERM', () => end.abort());
process.on('disconnect', () => end.abort());
const onReady = () => process.send?.('ready');

if (kind === 'cell') {
  await runWorker([benchTask(queue)], {
    address: { url },
    signal: end.signal,
    concurrency: Number(concurrency),
    onReady,
  });
} else {
  process.on('disconnect', () => process.exit());
  // As the documentation of JetStream has it: one message for a task, and one for its result.
  const connection = await connect({ servers: url.split(',') });
  const client = jetstream(connection);
  const consumer = await client.consumers.get(queue, 'workers');
  await consumer.consume({
    max_messages: PULLED_MAX,
    callback(message) {
      const number = message.subject.split('.').at(-1);
      const result = hash('sha256', message.data);
      if (kind === 'storing') void client.publish(`plain.stored.${number}`, result).then(() => message.ack());
      else {
        connection.publish(`plain.result.${number}`, result);
        message.ack();
      }
    },
  });
  onReady();
}
