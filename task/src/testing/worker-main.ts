/** A worker in a process of its own, for tests: started by `startWorkerProcess`, does what the input of each task says. */

import { appendFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { defineTask } from '../define-task.ts';
import { runWorker } from '../worker/run-worker.ts';

/** What a task of the tests does. */
export interface TestWork {
  /** Comes back. */
  readonly value: number;
  /** Keeps the process busy for as long. */
  readonly blockMs?: number;
  /** Waits for as long. */
  readonly waitMs?: number;
  /** Fails that often first. */
  readonly failures?: number;
  /** Then ends the process that tries it. */
  readonly kills?: boolean;
}

const [url = '', queue = '', concurrency = '1', log = '', timeoutMs = '60000'] = process.argv.slice(2);

const work = defineTask<TestWork, number>({
  name: queue,
  timeoutMs: Number(timeoutMs),
  async handler({ value, blockMs = 0, waitMs = 0, failures = 0, kills = false }, context) {
    appendFileSync(log, `${value}\n`);
    if (context.failures < failures) throw new Error(`Failure ${context.failures + 1} of ${failures}`);
    const end = performance.now() + blockMs;
    while (performance.now() < end);
    if (waitMs > 0) await setTimeout(waitMs);
    if (kills) process.kill(process.pid, 'SIGKILL');
    return value;
  },
});

const end = new AbortController();
process.on('SIGTERM', () => end.abort());
process.on('disconnect', () => end.abort());
await runWorker([work], {
  address: { url },
  signal: end.signal,
  concurrency: Number(concurrency),
  onReady: () => process.send?.('ready'),
});
process.exit(0);
