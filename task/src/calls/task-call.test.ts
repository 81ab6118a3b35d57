import { expect, test } from 'vitest';
import { defineTask } from '../define-task.ts';
import { Limits } from '../queue/limits.ts';
import type { Queue } from '../queue/open-queue.ts';
import { feedCall } from './feed-call.ts';
import { TaskCall } from './task-call.ts';

const SECOND_US = 1_000_000;

function callBy(publish: () => Promise<unknown>): TaskCall {
  const queue = {
    names: { done: 'done', task: 'task' },
    payloadBytesMax: 1_000,
    limits: new Limits({}),
    underWay: { tasks: 0 },
    server: { onReconnect: () => () => {} },
    connection: { subscribe: () => ({ unsubscribe() {} }), isClosed: () => false },
    jetstream: { publish },
    callerRoom: { send: (_bytes: number, _options: unknown, send: () => Promise<void>) => send() },
  };
  return new TaskCall({ queue: queue as unknown as Queue, id: 'call', onOutcome() {}, onFailed() {} });
}

test('servers with slow disks are sent no more batches than they store before these count as lost', async () => {
  let sent = 0;
  const call = callBy(() => {
    sent += 1;
    return new Promise(() => {});
  });
  // So slow that each goes by itself.
  call.learn({ taskUs: SECOND_US, processorUs: SECOND_US, concurrency: 1, outputBytes: 1 });
  void feedCall(call, defineTask({ name: 'work' }), Array(10_000).fill(1), () => false);
  await expect.poll(() => call.isFull).toBe(true);
  call.end();
  expect(sent).toBe(50);
});

test('of tasks whose outputs are large so many are under way as their outputs have room', async () => {
  const call = callBy(async () => {});
  call.learn({ taskUs: 1, processorUs: 1, concurrency: 1, outputBytes: 2 ** 20 });
  void feedCall(call, defineTask({ name: 'work' }), Array(10_000).fill(1), () => false);
  await expect.poll(() => call.openCount).toBe(512);
  expect(call.isFull).toBe(true);
  call.end();
});
