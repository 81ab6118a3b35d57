import { hash } from 'node:crypto';
import { AckPolicy, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';

export interface PlainQueue {
  /** Resolves to the latencies of all, in milliseconds, and how long it took. */
  measure(tasks: number, inFlight: number, inputBytes: number): Promise<{ seconds: number; latenciesMs: Float64Array }>;
  close(): Promise<void>;
}

export const PLAIN_QUEUE = 'plain';

/** JetStream used plainly, as its documentation has it: each task is stored by itself before it counts as sent. */
export async function openPlainQueue(url: string, replicas: number): Promise<PlainQueue> {
  const connection = await connect({ servers: url.split(',') });
  const manager = await jetstreamManager(connection);
  await manager.streams.add({
    name: PLAIN_QUEUE,
    subjects: ['plain.task.*'],
    retention: RetentionPolicy.Workqueue,
    num_replicas: replicas,
  });
  // For the comparison with workers whose results count only once they are stored, as Cell's do.
  await manager.streams.add({
    name: 'plain-results',
    subjects: ['plain.stored.*'],
    num_replicas: replicas,
    republish: { src: 'plain.stored.*', dest: 'plain.result.{{wildcard(1)}}' },
  });
  await manager.consumers.add(PLAIN_QUEUE, {
    durable_name: 'workers',
    ack_policy: AckPolicy.Explicit,
    max_ack_pending: 20_000,
  });
  const client = jetstream(connection, { timeout: 30_000 });
  let sent = 0;
  return {
    async measure(tasks, inFlight, inputBytes) {
      const input = 'x'.repeat(inputBytes);
      const right = hash('sha256', input);
      const waiting = new Map<string, (result: string) => void>();
      const results = connection.subscribe('plain.result.*', {
        callback: (_, { subject, data }) => waiting.get(subject)?.(Buffer.from(data).toString()),
      });
      const latenciesMs = new Float64Array(tasks);
      let begun = 0;
      const begunMs = performance.now();
      const sendNext = async (): Promise<void> => {
        while (begun < tasks) {
          const place = begun;
          begun += 1;
          sent += 1;
          const name = `plain.result.${sent}`;
          const sentMs = performance.now();
          const { promise, resolve } = Promise.withResolvers<string>();
          waiting.set(name, resolve);
          const [result] = await Promise.all([promise, client.publish(`plain.task.${sent}`, input)]);
          if (result !== right) throw new Error(`"${result}" is not the hash of its input`);
          waiting.delete(name);
          latenciesMs[place] = performance.now() - sentMs;
        }
      };
      await Promise.all(Array.from({ length: inFlight }, sendNext));
      results.unsubscribe();
      return { seconds: (performance.now() - begunMs) / 1_000, latenciesMs: latenciesMs.toSorted() };
    },
    close: () => connection.close(),
  };
}
