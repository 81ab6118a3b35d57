/** What is done when processes end at the worst time, with a real server and workers in processes of their own. */

import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fromBinary } from '@bufbuild/protobuf';
import { TaskBatchSchema } from '@cell/proto';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { TaskClient } from './calls/task-client.ts';
import { defineTask } from './define-task.ts';
import { connectQueue } from './queue/connect-queue.ts';
import { LANES, parseQueuedKey } from './queue/lanes.ts';
import { openQueue, type Queue } from './queue/open-queue.ts';
import { encodeValue } from './queue/values.ts';
import { type NatsServer, natsServerFile, startNatsServer } from './testing/nats-server.ts';
import type { TestWork } from './testing/worker-main.ts';
import { endProcess, startWorkerProcess } from './testing/worker-process.ts';
import { storeFirst } from './worker/finish-batch.ts';
import { HeldBatch } from './worker/held-batch.ts';
import { pullBatches } from './worker/pull-batches.ts';
import type { Delivery } from './worker/pull-channel.ts';

const NS_PER_S = 1e9;
const QUEUE = 'work';
const work = defineTask<TestWork, number>({ name: QUEUE });

describe.skipIf(natsServerFile === undefined)('with a NATS server (scripts/fetch-nats-server)', () => {
  let server: NatsServer;
  let client: TaskClient;
  let queue: Queue;
  let folder: string;
  let log: string;
  let workers: Awaited<ReturnType<typeof startWorkerProcess>>[] = [];

  beforeEach(async () => {
    server = await startNatsServer();
    folder = mkdtempSync(join(tmpdir(), 'cell-tasks-'));
    log = join(folder, 'begun');
    writeFileSync(log, '');
    client = await TaskClient.connect({ url: server.url });
    queue = await openQueue(await connectQueue({ url: server.url }, 'test'), QUEUE);
  });
  afterEach(async () => {
    await Promise.all(workers.map((worker) => endProcess(worker, 'SIGKILL')));
    workers = [];
    await client.close();
    await queue.connection.close();
    await server.end();
    rmSync(folder, { recursive: true });
  });

  async function start(timeoutMs?: number, concurrency = 1) {
    const worker = await startWorkerProcess({
      url: server.url,
      queue: QUEUE,
      log,
      concurrency,
      ...(timeoutMs ? { timeoutMs } : {}),
    });
    workers.push(worker);
    return worker;
  }

  /** After how long others get the tasks of a worker that says nothing. */
  async function setSilence(seconds: number): Promise<void> {
    const update = (lane: string) =>
      queue.manager.consumers.update(queue.names.taskStream, lane, { ack_wait: seconds * NS_PER_S });
    await Promise.all(LANES.map(update));
  }

  const begun = () => readFileSync(log, 'utf8').split('\n').slice(0, -1).map(Number);

  /** Has a batch as a worker would, and then does nothing with it. */
  function takeOne(): Promise<Delivery> {
    return new Promise((resolve) => {
      const puller = pullBatches(queue, {
        wanted: () => 1,
        onProblem: () => {},
        onDelivery: (delivery) => {
          puller.stop();
          resolve(delivery);
        },
      });
    });
  }

  const hold = ({ ...delivery }: Delivery) =>
    new HeldBatch(parseQueuedKey(delivery.subject), delivery, fromBinary(TaskBatchSchema, delivery.data), 1_000);

  test('the tasks of a worker that was killed are done by another one', async () => {
    await setSilence(1);
    const first = await start();
    const submitted = await client.submit(work, { value: 1, waitMs: 500 });
    await expect.poll(begun).toEqual([1]);
    await endProcess(first, 'SIGKILL');
    await start();
    expect(await submitted.result()).toBe(1);
    expect(begun()).toEqual([1, 1]);
  });

  test('a task that ends each worker is given up; those that came with it are done', async () => {
    await setSilence(1);
    // One batch, as soon as it is known how little a task takes.
    const warm = await start();
    await Array.fromAsync(
      client.map(
        work,
        Array.from({ length: 200 }, (_, value) => ({ value })),
      ),
    );
    await endProcess(warm);
    const results = Array.fromAsync(
      client.stream(
        work,
        Array.from({ length: 12 }, (_, value) => ({ value, kills: value === 5 })),
      ),
    );
    let isOver = false;
    void results.finally(() => {
      isOver = true;
    });
    // As systemd does it.
    while (!isOver) {
      const worker = await start();
      await Promise.race([results, once(worker, 'exit')]);
    }
    const failed = (await results).filter(({ error }) => error !== undefined);
    expect(failed.map(({ place }) => place)).toEqual([5]);
    expect(failed[0]?.error?.message).toContain('Its worker fell silent while it worked on it');
    expect(await results).toHaveLength(12);
  });

  test('nor is one given up that is done beside it, and comes back with it each time', async () => {
    await setSilence(4);
    const inputs = [
      { value: 0, waitMs: 1_500, kills: true },
      { value: 1, waitMs: 3_000 },
    ];
    let isOver = false;
    const results = Array.fromAsync(client.stream(work, inputs, { isOrdered: true })).finally(() => {
      isOver = true;
    });
    while (!isOver) await Promise.race([results, once(await start(undefined, 2), 'exit')]);
    expect((await results).map(({ output }) => output)).toEqual([undefined, 1]);
  }, 120_000);

  test('a handler that blocks its process for longer than workers may be silent keeps its task', async () => {
    await setSilence(4);
    await start();
    await start();
    expect(await (await client.submit(work, { value: 1, blockMs: 9_000 })).result()).toBe(1);
    expect(begun()).toEqual([1]);
  });

  test('a handler that blocks its process for longer than its timeout is ended with it', async () => {
    const worker = await start(100);
    await client.submit(work, { value: 1, blockMs: 60_000 });
    const [, signal] = await once(worker, 'exit');
    expect(signal).toBe('SIGKILL');
  });

  test('a result that comes late is refused, and the one that was first counts', async () => {
    await setSilence(1);
    const submitted = await client.submit(work, { value: 1 });
    const late = hold(await takeOne());
    await start();
    expect(await submitted.result()).toBe(1);
    late.finish(0, encodeValue(2));
    const results = { worker: 'late', firstPlace: 0, outputs: late.outputs };
    const signal = AbortSignal.timeout(5_000);
    expect(await storeFirst(queue, late.key, results, { signal })).toMatchObject({
      worker: expect.not.stringMatching('late'),
    });
    expect(await (await client.submit(work, { value: 1 }, {})).result()).toBe(1);
  });

  test('a worker that ends after it stored a result, before it acknowledged: nothing is done again', async () => {
    await setSilence(1);
    const submitted = await client.submit(work, { value: 1 });
    const held = hold(await takeOne());
    held.finish(0, encodeValue(7));
    await storeFirst(queue, held.key, { firstPlace: 0, outputs: held.outputs }, { signal: AbortSignal.timeout(5_000) });
    expect(await submitted.result()).toBe(7);
    await start();
    const left = async () => (await queue.manager.streams.info(queue.names.taskStream)).state.messages;
    await expect.poll(left).toBe(0);
    expect(begun()).toEqual([]);
  });

  test('a worker that ends after it stored a result, before it sent on what is left: another one sends it', async () => {
    await setSilence(1);
    const submitted = await client.submit(work, { value: 1 });
    const held = hold(await takeOne());
    held.handOn([0], 1, 'It failed');
    const { remainders, outputs } = held;
    await storeFirst(queue, held.key, { firstPlace: 0, outputs, remainders }, { signal: AbortSignal.timeout(5_000) });
    await start();
    expect(await submitted.result()).toBe(1);
    expect(begun()).toEqual([1]);
  });

  test('a server that is killed in the middle loses nothing', async () => {
    await start();
    await start();
    const results = Array.fromAsync(
      client.map(
        work,
        Array.from({ length: 300 }, (_, value) => ({ value, waitMs: 5 })),
      ),
    );
    for (let kills = 0; kills < 3; kills += 1) {
      await setTimeout(300);
      await server.kill();
      await server.start();
    }
    expect(await results).toEqual(Array.from({ length: 300 }, (_, value) => value));
  });
});
