import { beforeEach, expect, test } from 'vitest';
import { addJob, addNode, place } from '../leader/testing/example-fleet.ts';
import { MemoryConsensus } from '../leader/testing/memory-consensus.ts';
import { type FreeWorkers, findStuck } from './stuck-workers.ts';

let consensus: MemoryConsensus;
let free: FreeWorkers;
beforeEach(() => {
  consensus = new MemoryConsensus();
  addNode(consensus, 'n1');
  addJob(consensus, 'hash', 2);
  place(consensus, 'hash', 0, 'n1');
  place(consensus, 'hash', 1, 'n1');
  free = new Map();
});

const worker = (instance: number, running: number, idleMs: number | undefined = 90_000) => {
  return { worker: `hash-${instance}@n1`, concurrency: 1, done: 5, idleMs, running, tasks: [] };
};
const look = (nowMs: number, ready: number, ...workers: ReturnType<typeof worker>[]) =>
  findStuck(consensus.state, 'hash', { ready, workers }, free, nowMs).map(({ id }) => id);

test('a worker that is free for a minute while tasks wait is found, and one that works is not', () => {
  expect(look(0, 9, worker(0, 1), worker(1, 0))).toEqual([]);
  expect(look(59_000, 9, worker(0, 1), worker(1, 0))).toEqual([]);
  expect(look(60_000, 9, worker(0, 1), worker(1, 0))).toEqual(['HASH-1-N1']);
});

test('one that has just done a task, or had nothing to take for a moment, is left alone', () => {
  look(0, 9, worker(0, 0), worker(1, 0));
  look(30_000, 0, worker(0, 0), worker(1, 0));
  expect(look(70_000, 9, worker(0, 0), worker(1, 0))).toEqual([]);
  expect(look(140_000, 9, worker(0, 0, 500), worker(1, 1))).toEqual([]);
});

test('one that does not answer may be busy', () => {
  for (const nowMs of [0, 100_000, 200_000]) expect(look(nowMs, 9)).toEqual([]);
});
