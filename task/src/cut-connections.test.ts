/** What is done when a connection is cut without a word, as by a firewall or a cable; with a real server. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { TaskClient } from './calls/task-client.ts';
import { defineTask } from './define-task.ts';
import { natsServerFile, startNatsServer } from './testing/nats-server.ts';
import { runWorker } from './worker/run-worker.ts';

/** Passes all on to a server, until `cut`: from then on what is open hears nothing, and what is new works. */
async function startWay(url: string) {
  const { hostname, port } = new URL(url);
  let open: Socket[] = [];
  const way = createServer((near) => {
    const far = connect(Number(port), hostname);
    near.pipe(far).pipe(near);
    for (const socket of [near, far]) socket.on('error', () => {});
    open.push(near, far);
  }).listen(0, '127.0.0.1');
  await once(way, 'listening');
  const all: Socket[] = [];
  return {
    url: `nats://127.0.0.1:${(way.address() as { readonly port: number }).port}`,
    cut() {
      for (const socket of open) socket.unpipe().resume();
      all.push(...open);
      open = [];
    },
    /** With a word: both sides know at once. */
    close() {
      for (const socket of open.splice(0)) socket.destroy();
    },
    end() {
      for (const socket of [...all, ...open]) socket.destroy();
      way.close();
    },
  };
}

test.skipIf(natsServerFile === undefined)('a worker that was cut off keeps its task, and takes others', async () => {
  const server = await startNatsServer();
  onTestFinished(() => server.end());
  const way = await startWay(server.url);
  onTestFinished(() => way.end());
  const end = new AbortController();
  let begun = 0;
  const task = defineTask({
    name: 'cut',
    async handler(waitMs: number) {
      begun += 1;
      await setTimeout(waitMs);
      return waitMs;
    },
  });
  const ready = Promise.withResolvers<void>();
  const options = { signal: end.signal, onReady: ready.resolve };
  const worker = runWorker([task], { ...options, address: { url: way.url } });
  await ready.promise;
  const client = await TaskClient.connect({ url: server.url });
  const long = await client.submit(task, 20_000);
  await expect.poll(() => begun).toBe(1);
  // It would get the task if the first one seemed to be gone.
  const other = runWorker([task], { ...options, address: { url: server.url } });
  way.cut();
  expect(await long.result()).toBe(20_000);
  expect(begun).toBe(1);
  end.abort();
  await Promise.all([worker, other]);
  await client.close();
});

const CLOSES = Number(process.env['CELL_TEST_ROUNDS'] ?? 10);

test.skipIf(natsServerFile === undefined)(
  `a worker whose connections are closed ${CLOSES} times takes tasks again each time`,
  { timeout: CLOSES * 20_000 },
  async () => {
    const server = await startNatsServer();
    onTestFinished(() => server.end());
    const way = await startWay(server.url);
    onTestFinished(() => way.end());
    const end = new AbortController();
    const task = defineTask({ name: 'closed', handler: (round: number) => round });
    const worker = runWorker([task], { signal: end.signal, address: { url: way.url } });
    const client = await TaskClient.connect({ url: server.url });
    for (let round = 0; round < CLOSES; round += 1) {
      expect(await (await client.submit(task, round)).result()).toBe(round);
      way.close();
    }
    end.abort();
    await worker;
    await client.close();
  },
);
