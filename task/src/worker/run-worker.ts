import { hostname } from 'node:os';
import { setTimeout as wait } from 'node:timers/promises';
import type { AnyTask } from '../define-task.ts';
import { connectQueue } from '../queue/connect-queue.ts';
import { followLimits } from '../queue/follow-limits.ts';
import { openQueue } from '../queue/open-queue.ts';
import type { QueueAddress } from '../queue/queue-address.ts';
import { TaskError } from '../task-error.ts';
import { QueueWorker } from './queue-worker.ts';
import { startSignsOfLife } from './signs-of-life.ts';

export interface WorkerOptions {
  readonly address: QueueAddress;
  /** Ends it: what is under way has `graceMs` to end, the rest goes to others. */
  readonly signal: AbortSignal;
  /** How many tasks of each kind at a time. Default: 1 */
  readonly concurrency?: number | undefined;
  /** Default: 10 s */
  readonly graceMs?: number | undefined;
  /** Who did a task, for people. Default: job and instance, or host and process */
  readonly name?: string | undefined;
  /** For a fleet's own queue: how long it can't be reached before the worker ends, to be started anew. Default: a minute */
  readonly lostMsMax?: number | undefined;
  readonly onReady?: (() => void) | undefined;
  readonly onProblem?: ((text: string) => void) | undefined;
}

const CONCURRENCY_MAX = 10_000;
const GRACE_MS_DEFAULT = 10_000;
const LOST_MS_DEFAULT = 60_000;
const FLUSH_MS_MAX = 2_000;

/** Does tasks until the signal is aborted. */
export async function runWorker(definitions: readonly AnyTask[], options: WorkerOptions): Promise<void> {
  const { address, signal, concurrency = 1, graceMs = GRACE_MS_DEFAULT, lostMsMax = LOST_MS_DEFAULT } = options;
  const { name = workerName(process.env) } = options;
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > CONCURRENCY_MAX) {
    throw new TaskError(
      'CELL_E_INVALID',
      `A worker can't do ${concurrency} tasks at a time; choose 1 to ${CONCURRENCY_MAX}`,
    );
  }
  for (const { name: task, handler } of definitions) {
    if (handler === undefined)
      throw new TaskError('CELL_E_INVALID', `The task "${task}" has no handler, which does it`);
  }
  const connection = await connectQueue(address, name);
  const signs = startSignsOfLife(connection);
  const { onProblem = (text) => process.stderr.write(`${text}\n`) } = options;
  try {
    const queues = await Promise.all(definitions.map((definition) => openQueue(connection, definition.name)));
    await Promise.all(queues.map(({ time }) => time.measure()));
    for (const queue of queues) followLimits(queue);
    const workers = definitions.map(
      (definition, index) =>
        new QueueWorker({
          queue: queues[index] as (typeof queues)[0],
          definition,
          signs,
          concurrency,
          name,
          onProblem,
        }),
    );
    options.onReady?.();
    // Its login may have ended, and its servers may have moved: the fleet gives another one with the next start.
    const lost = address.login === undefined ? [] : [connection.lostFor(lostMsMax).then(endLost)];
    await Promise.race([aborted(signal), ...lost]);
    await Promise.all(workers.map((worker) => worker.stop(graceMs)));
  } finally {
    await signs.stop();
    // Not drained, which may wait for servers that are gone; what counts was confirmed.
    await Promise.race([connection.nats.flush().catch(() => {}), wait(FLUSH_MS_MAX, undefined, { ref: false })]);
    await connection.nats.close();
  }
}

function endLost(): never {
  throw new TaskError(
    'CELL_E_UNREACHABLE',
    "The fleet's queue can't be reached any more; a new start gets a new login",
  );
}

function workerName(environment: Readonly<Record<string, string | undefined>>): string {
  const { CELL_JOB: job, CELL_INSTANCE: instance, CELL_NODE: node } = environment;
  return job === undefined ? `${hostname()}-${process.pid}` : `${job}-${instance}@${node}`;
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
