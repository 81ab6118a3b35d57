import { type ConsumerInfo, jetstreamManager } from '@nats-io/jetstream';
import { isApiError } from '../queue/api-error.ts';
import type { QueueConnection } from '../queue/connect-queue.ts';
import { consumerStates } from '../queue/consumer-states.ts';
import { LANES, type Lane, ownLane, parseQueuedKey, type QueuedKey, type When } from '../queue/lanes.ts';
import { Limits } from '../queue/limits.ts';
import { type BatchKey, parseBatchKey } from '../queue/names.ts';
import { openQueue, type Queue, queueError } from '../queue/open-queue.ts';
import { subjectsOf } from '../queue/stored-results.ts';

export interface QueueStatus {
  readonly name: string;
  /** Tasks that no worker has had yet. */
  readonly waiting: number;
  /** With a worker, or to be tried again later: the sum of the next two. */
  readonly begun: number;
  readonly running: number;
  /** They failed, and wait until they are tried again. */
  readonly toRetry: number;
  /** Their callers want them done later. */
  readonly delayed: number;
  /** Of those that are not delayed; milliseconds since 1970; undefined if there is none. */
  readonly oldestAtMs: number | undefined;
  /** Given up, and neither sent again nor removed. */
  readonly failed: number;
  /** Workers that ask for tasks and get none. */
  readonly idleWorkers: number;
  /** Of the namespaces that have one; their tasks are in the numbers above too. */
  readonly limits: readonly LimitStatus[];
  /** Of those that wait, how many a free worker could begin: limits hold back the others. */
  readonly ready: number;
}

type LimitStatus = {
  readonly namespace: string;
  readonly limit: number;
  readonly running: number;
  readonly waiting: number;
};

const PREFIX = 'cell-task-';
/** Of delayed ones, whose names say how many tasks they have; of more, each counts as one. */
const NAMED_MAX = 1_000;
const NO_MESSAGE = [10_037];

/** Of all queues, by name. */
export async function listQueues(connection: QueueConnection): Promise<readonly QueueStatus[]> {
  const queues = await Promise.all((await queueNamesAt(connection)).map((name) => openQueue(connection, name)));
  return Promise.all(queues.map(queueStatus));
}

export async function queueNamesAt(connection: QueueConnection): Promise<readonly string[]> {
  const manager = await jetstreamManager(connection.nats, { checkAPI: false });
  const names: string[] = [];
  try {
    for await (const name of manager.streams.names('cell.task.>')) if (name.startsWith(PREFIX)) names.push(name);
  } catch (error) {
    throw queueError('*', error);
  }
  return names.map((name) => name.slice(PREFIX.length)).toSorted();
}

export async function queueStatus(queue: Queue): Promise<QueueStatus> {
  const { manager, names, name } = queue;
  const [consumers, { config }] = await Promise.all([consumerStates(queue), manager.streams.info(names.taskStream)]);
  const known = new Limits(config.metadata);
  const delayedBatches = batchesAt(consumers, 'later');
  const [now, again, later, failed, oldestAtMs] = await Promise.all([
    queuedAt(queue, 'now'),
    queuedAt(queue, 'again'),
    delayedBatches === 0 || delayedBatches > NAMED_MAX ? [] : queuedAt(queue, 'later'),
    manager.streams.info(names.failedStream, { subjects_filter: '>' }),
    oldest(queue),
  ]);
  const byLane = Map.groupBy(now, ({ lane }) => lane);
  const countAt = (lane: Lane) => {
    const batches = batchesAt(consumers, lane);
    const tasks = countTasks(byLane.get(lane) ?? [], batches);
    const held = consumers.get(lane)?.num_ack_pending ?? 0;
    // Batches say in their names how many tasks they have; which of them a worker has is known of their number only.
    const running = known.at(lane) === undefined ? Math.round((tasks * held) / Math.max(1, batches)) : held;
    return { running, waiting: Math.max(0, tasks - running) };
  };
  const counts = [...LANES, ...known.lanes].map(countAt);
  const waiting = sum(counts.map((each) => each.waiting));
  const running = sum(counts.map((each) => each.running));
  const limits = [...known.all]
    .filter(([, limit]) => limit !== Infinity)
    .map(([namespace, limit]) => ({ namespace, limit, ...countAt(ownLane(namespace)) }));
  // Each batch takes one place, and what is in those that workers have is not to be had.
  const heldBack = (each: LimitStatus) => {
    const batches = consumers.get(ownLane(each.namespace))?.num_pending ?? 0;
    return each.waiting - Math.max(0, Math.min(each.waiting, batches, each.limit - each.running));
  };
  const toRetry = countTasks(again, batchesAt(consumers, 'again'));
  return {
    name,
    waiting,
    begun: running + toRetry,
    running,
    toRetry,
    delayed: later.length === 0 ? delayedBatches : countTasks(later, delayedBatches),
    oldestAtMs,
    failed: countTasks(Object.keys(failed.state.subjects ?? {}).map(parseBatchKey), failed.state.messages),
    idleWorkers: idleWorkersAt(consumers),
    limits,
    ready: waiting - sum(limits.map(heldBack)),
  };
}

type Consumers = ReadonlyMap<string, ConsumerInfo>;

/** Who is free waits at all lanes; who is not may still wait at some. */
export function idleWorkersAt(consumers: Consumers): number {
  return Math.min(...LANES.map((lane) => consumers.get(lane)?.num_waiting ?? 0));
}

function batchesAt(consumers: Consumers, name: Lane | When): number {
  const { num_pending = 0, num_ack_pending = 0 } = consumers.get(name) ?? {};
  return num_pending + num_ack_pending;
}

async function queuedAt(queue: Queue, when: When): Promise<readonly QueuedKey[]> {
  const { task, taskStream } = queue.names;
  return (await subjectsOf(queue, taskStream, `${task}.${when}.>`)).map(parseQueuedKey);
}

async function oldest({ manager, names }: Queue): Promise<number | undefined> {
  const times = (['now', 'again'] as const).map(async (when) => {
    const query = { seq: 1, next_by_subj: `${names.task}.${when}.>` };
    const message = await manager.direct.getMessage(names.taskStream, query).catch((error: unknown) => {
      if (isApiError(error, NO_MESSAGE)) return null;
      throw error;
    });
    return message === null ? Number.POSITIVE_INFINITY : message.time.getTime();
  });
  const first = Math.min(...(await Promise.all(times)));
  return first === Number.POSITIVE_INFINITY ? undefined : first;
}

/** Servers name a hundred thousand batches at most: of more, these stand for all. */
function countTasks(keys: readonly BatchKey[], batches: number): number {
  return keys.length === 0 ? 0 : Math.round((sum(keys.map(({ count }) => count)) * batches) / keys.length);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
