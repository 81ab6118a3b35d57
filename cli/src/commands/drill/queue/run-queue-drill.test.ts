/** With a real NATS server, which stands for three; the lab has a fleet with as many. */
import { setTimeout as wait } from 'node:timers/promises';
import { connectQueue, defineTask, openQueue, type Queue, queueNamesAt, runWorker } from '@cell/task';
import { type NatsServer, natsServerFile, startNatsServer } from '@cell/task/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { QueueDrillReport } from './judge-queue-drill.ts';
import { runQueueDrill } from './run-queue-drill.ts';

const NAMES = ['task-queue-0', 'task-queue-1', 'task-queue-2'];
const TIMEOUT_MS = 60_000;
const RESTART_MS = 500;
/** Until clients know that their server has ended. */
const NOTICED_MS = 100;
const clock = {
  monotonicMs: () => performance.now(),
  sleep: (durationMs: number, signal: AbortSignal) => wait(durationMs, undefined, { signal }),
};

describe.skipIf(natsServerFile === undefined)('with a NATS server (scripts/fetch-nats-server)', () => {
  let nats: NatsServer;
  beforeAll(async () => {
    nats = await startNatsServer();
  });
  afterAll(() => nats?.end());

  /** `kill` gives whether the server was started again. */
  function drill(
    kill: (name: string) => Promise<boolean>,
    more: Partial<Parameters<typeof runQueueDrill>[0]> = {},
  ): Promise<QueueDrillReport> {
    const runs = new Map<string, string>();
    return runQueueDrill({
      drillId: 'd-1',
      address: { url: nats.url },
      servers: {
        look: async () =>
          NAMES.map((name, leads) => {
            return { name, node: `node-${leads}`, run: runs.get(name) ?? 'first', leads, isWhole: true };
          }),
        async kill({ name }) {
          if (await kill(name)) runs.set(name, 'second');
        },
      },
      node: undefined,
      tasksPerSecond: 100,
      limits: { pauseMsMax: TIMEOUT_MS, wholeMsMax: TIMEOUT_MS },
      timeoutMs: TIMEOUT_MS,
      withoutFault: false,
      clock,
      signal: new AbortController().signal,
      onProgress() {},
      inTurn: (_, hold) => hold(),
      ...more,
    });
  }

  async function restart(): Promise<boolean> {
    await nats.kill();
    await nats.start();
    return true;
  }

  async function atQueue<T>(work: (queue: Queue) => Promise<T>): Promise<T> {
    const connection = await connectQueue({ url: nats.url }, 'test');
    try {
      return await work(await openQueue(connection, 'cell-drill-d-1', 'refuse'));
    } finally {
      await connection.nats.close();
    }
  }

  async function queues(): Promise<readonly string[]> {
    const connection = await connectQueue({ url: nats.url }, 'test');
    const names = await queueNamesAt(connection);
    await connection.nats.close();
    return names;
  }

  test('each task has its one result though the server that leads most is killed, and the queue goes with the drill', async () => {
    const killed: string[] = [];
    const report = await drill((name) => {
      killed.push(name);
      return restart();
    });
    expect(killed).toEqual(['task-queue-2']);
    expect(report).toMatchObject({ verdict: 'pass', reasons: [], tasks: { lost: 0, wrong: 0, twice: 0 } });
    expect(report.tasks?.confirmed).toBeGreaterThan(200);
    expect(report.timeline.map(({ what }) => what)).toEqual([
      'Ordered: killing task-queue-2 on node "node-2", which leads the drill\'s queue',
      'The fault took: its process was started again',
      'It runs, and has everything again',
    ]);
    expect(await queues()).toEqual([]);
  });

  test('results that are lost, wrong or there twice make it fail, whatever became of the fault', async () => {
    const end = new AbortController();
    let liar: Promise<void> | undefined;
    const plant = () =>
      atQueue(async ({ connection, manager, name, names }) => {
        const first = await manager.streams.getMessage(names.resultStream, { seq: 1 });
        const second = await manager.streams.getMessage(names.resultStream, { seq: 2 });
        // As if another batch had had the same tasks.
        connection.publish(first!.subject.replace(/\d+$/, '7'), first!.data);
        await manager.streams.deleteMessage(names.resultStream, second!.seq);
        const ready = Promise.withResolvers<void>();
        const options = { address: { url: nats.url }, signal: end.signal, concurrency: 50, onReady: ready.resolve };
        liar = runWorker([defineTask({ name, handler: () => 'no hash' })], options);
        await ready.promise;
        return false;
      });
    const report = await drill(plant, { timeoutMs: 2_000 });
    end.abort();
    await liar;
    expect(report).toMatchObject({
      verdict: 'fail',
      reasons: [
        expect.stringMatching(/^[1-9]\d* of \d+ confirmed tasks have no result$/),
        expect.stringMatching(/^[1-9]\d* results are wrong$/),
        expect.stringMatching(/^[1-9]\d* tasks were counted more than once$/),
        'The fault did not take: nothing shows that task-queue-2 was hit',
      ],
    });
  });

  test('without its fault it is not valid', async () => {
    const report = await drill(restart, { withoutFault: true, node: 'node-0' });
    expect(report).toMatchObject({ verdict: 'not-valid', target: 'task-queue-0', tasks: { lost: 0 } });
  });

  test('a server that fell behind while somebody was asked is not joined by another one', async () => {
    let looks = 0;
    const look = async () =>
      NAMES.map((name, leads) => ({ name, node: name, run: '1', leads, isWhole: leads > 0 || looks++ === 0 }));
    const kill = () => Promise.reject(new Error('It was killed'));
    // Its patience runs out once it has seen that, and not while tasks are still getting under way.
    const late = { ...clock, monotonicMs: () => performance.now() + (looks > 1 ? 60_000 : 0) };
    const report = await drill(restart, { servers: { look, kill }, clock: late });
    expect(report).toMatchObject({
      verdict: 'not-valid',
      reasons: [expect.stringMatching(/^task-queue-0 is away or beh/)],
    });
  });

  test('ended by Ctrl-C while the server is away, it takes its queue along', async () => {
    const end = new AbortController();
    const restarted = Promise.withResolvers<void>();
    const kill = async () => {
      await nats.kill();
      setTimeout(() => restarted.resolve(nats.start()), RESTART_MS);
      // A connection that is closed in the very moment in which its server ends has the NATS client throw where nobody can
      // catch it.
      await wait(NOTICED_MS);
      end.abort(new Error('Interrupted'));
      return true;
    };
    await expect(drill(kill, { signal: end.signal })).rejects.toThrow(/Interrupted|aborted/);
    await restarted.promise;
    expect(await queues()).toEqual([]);
  });
});
