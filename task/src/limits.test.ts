/** How many tasks of a namespace are done at a time, and for how long results are kept; with a real server. */
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, type TestContext, test } from 'vitest';
import { retryFailed } from './admin/failed-tasks.ts';
import { keepResults, keptResults, setLimit } from './admin/queue-settings.ts';
import { queueStatus } from './admin/queue-status.ts';
import { removeQueue } from './admin/remove-queue.ts';
import { taskState } from './admin/task-state.ts';
import { TaskClient } from './calls/task-client.ts';
import { defineTask } from './define-task.ts';
import { connectQueue, type QueueConnection } from './queue/connect-queue.ts';
import { openQueue } from './queue/open-queue.ts';
import { type NatsServer, natsServerFile, startNatsServer } from './testing/nats-server.ts';
import { runWorker } from './worker/run-worker.ts';

describe.skipIf(natsServerFile === undefined).concurrent('with a NATS server (scripts/fetch-nats-server)', () => {
  let server: NatsServer;
  let connection: QueueConnection;
  let queues = 0;

  beforeAll(async () => {
    server = await startNatsServer();
    connection = await connectQueue({ url: server.url }, 'test');
  });
  afterAll(async () => {
    await connection.nats.close();
    await server.end();
  });

  /** A queue of its own. Inputs are a tag and how long the task takes, or "held" until `release`, or "fails". */
  async function setUp({ onTestFinished }: TestContext) {
    queues += 1;
    const running: Record<string, number> = {};
    const peaks: Record<string, number> = {};
    const released = Promise.withResolvers<void>();
    const task = defineTask({
      name: `limits-${queues}`,
      attempts: 2,
      async handler([tag, how]: readonly [string, number | 'held' | 'fails']) {
        running[tag] = (running[tag] ?? 0) + 1;
        peaks[tag] = Math.max(peaks[tag] ?? 0, running[tag]);
        await (how === 'held' ? released.promise : setTimeout(how === 'fails' ? 20 : how));
        running[tag] -= 1;
        if (how === 'fails') throw new Error('as it was told');
        return tag;
      },
    });
    const address = { url: server.url };
    const queue = await openQueue(connection, task.name);
    const client = await TaskClient.connect(address);
    const end = new AbortController();
    const working: Promise<void>[] = [];
    onTestFinished(async () => {
      end.abort();
      released.resolve();
      await Promise.all([...working, client.close()]);
    });
    return {
      task,
      queue,
      client,
      running,
      peaks,
      release: released.resolve,
      work(workers: number) {
        const options = { address, signal: end.signal, concurrency: 8, graceMs: 100 };
        working.push(...Array.from({ length: workers }, () => runWorker([task], options)));
      },
      map(namespace: string, count: number, how: number | 'held' | 'fails') {
        const results = Array.fromAsync(client.stream(task, Array(count).fill([namespace, how]), { namespace }));
        results.catch(() => {});
        return results;
      },
    };
  }

  test('all workers together do no more at a time than the limit says, also of batches with many tasks', async (context) => {
    const { queue, work, map, peaks } = await setUp(context);
    await setLimit(queue, 'shop.eu', 3);
    await setLimit(queue, 'default', 1);
    work(3);
    const results = await Promise.all([map('shop.eu', 600, 2), map('default', 100, 2), map('free', 600, 2)]);
    expect(results.flat().filter(({ error }) => error === undefined)).toHaveLength(1_300);
    expect(peaks).toMatchObject({ 'shop.eu': 3, default: 1 });
    expect(peaks['free']).toBeGreaterThan(3);
  });

  test('it holds for what was queued before, and a higher one or none takes effect while tasks wait', async (context) => {
    const { queue, work, map, running, peaks, release } = await setUp(context);
    const results = map('a', 12, 'held');
    await expect.poll(async () => (await queueStatus(queue)).waiting).toBe(12);
    await setLimit(queue, 'a', 2);
    work(2);
    const status = { waiting: 10, ready: 0, limits: [{ namespace: 'a', limit: 2, running: 2, waiting: 10 }] };
    await expect.poll(() => queueStatus(queue)).toMatchObject(status);
    expect(peaks['a']).toBe(2);
    await setLimit(queue, 'a', 5);
    await expect.poll(() => running['a']).toBe(5);
    await setLimit(queue, 'a', undefined);
    await expect.poll(() => running['a']).toBe(12);
    release();
    expect(await results).toHaveLength(12);
  });

  test('who is at its limit holds up nobody, and is told why it waits', async (context) => {
    const { task, queue, client, work, map, running } = await setUp(context);
    await setLimit(queue, 'a', 1);
    work(1);
    void map('a', 50, 'held');
    await expect.poll(() => running['a']).toBe(1);
    await client.submit(task, ['a', 0], { id: 'last', namespace: 'a' });
    expect(await map('b', 3_000, 1)).toHaveLength(3_000);
    expect(await taskState(queue, 'last', 0)).toMatchObject({ state: 'waiting', limit: { namespace: 'a', tasks: 1 } });
  });

  test('what waits for its time takes no place, and counts again once that has come', async (context) => {
    const { task, queue, client, work, map, peaks } = await setUp(context);
    await setLimit(queue, 'a', 1);
    work(2);
    await client.submit(task, ['a', 0], { namespace: 'a', delayMs: 600_000 });
    const due = Array.from({ length: 4 }, () => client.submit(task, ['a', 20], { namespace: 'a', delayMs: 500 }));
    await map('a', 4, 'fails');
    await Promise.all(due.map(async (submitted) => (await submitted).result()));
    await expect.poll(async () => (await queueStatus(queue)).failed).toBe(4);
    expect(await retryFailed(queue, undefined, context.signal)).toBe(4);
    await expect.poll(async () => (await queueStatus(queue)).failed).toBe(4);
    expect(peaks['a']).toBe(1);
  });

  test('slow tasks that came in one batch with quick ones get all the places of the limit', async (context) => {
    const { queue, work, map, peaks } = await setUp(context);
    await setLimit(queue, 'a', 4);
    work(1);
    await map('a', 200, 0);
    peaks['a'] = 0;
    await map('a', 12, 300);
    expect(peaks['a']).toBeGreaterThan(1);
    expect(peaks['a']).toBeLessThanOrEqual(4);
  });

  test('a caller that knew a limit sends nothing to its lane once the queue was made anew', async (context) => {
    const { task, queue, client, work } = await setUp(context);
    await setLimit(queue, 'a', 1);
    await client.submit(task, ['a', 0], { namespace: 'a' });
    await removeQueue(queue);
    await openQueue(connection, task.name);
    work(1);
    expect(await (await client.submit(task, ['anew', 0], { namespace: 'a' })).result()).toBe('anew');
  });

  test('what can be no namespace is refused, and so is a limit for one too many', async (context) => {
    const { task, queue, client } = await setUp(context);
    await expect(client.submit(task, ['', 0], { namespace: 'a.>' })).rejects.toThrow(
      'Cannot take "a.>" as a namespace',
    );
    // At the same time, as scripts do it.
    await Promise.all(Array.from({ length: 20 }, (_, count) => setLimit(queue, `n.${count}`, count + 1)));
    expect((await queueStatus(queue)).limits).toHaveLength(20);
    expect((await queueStatus(queue)).limits).toContainEqual({ namespace: 'n.7', limit: 8, running: 0, waiting: 0 });
    await expect(setLimit(queue, 'more', 1)).rejects.toThrow('20 namespaces have had a limit');
  });

  test('an id counts for as long as its result is kept, by age and by number', async (context) => {
    const { task, queue, client, work, peaks } = await setUp(context);
    expect(await keptResults(queue)).toMatchObject({ ageMs: 86_400_000, count: 500_000 });
    await keepResults(queue, { ageMs: 600_000, bytes: 2 ** 24, count: 2 });
    work(1);
    for (const id of ['one', 'two', 'three']) await (await client.submit(task, [id, 0], { id })).result();
    expect(await taskState(queue, 'one', 0)).toBeUndefined();
    expect(await (await client.submit(task, ['again', 0], { id: 'three' })).result()).toBe('three');
    expect(peaks['again']).toBeUndefined();
    expect(await keptResults(queue)).toEqual({ ageMs: 600_000, bytes: 2 ** 24, count: 2 });
  });
});
