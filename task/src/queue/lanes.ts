/**
 * Who goes first in a queue. Batches stand in one of a few lanes, by their priority and by how much their caller has under way
 * already: so small calls pass large ones, and nobody has to say who belongs together. Each lane has a consumer at the servers
 * that is made with the queue: one for each call would cost them too much.
 */
import { type BatchKey, callToken, parseBatchKey, type QueueNames, renderBatchKey } from './names.ts';

export const PRIORITIES = ['high', 'normal', 'low'] as const;
export type Priority = (typeof PRIORITIES)[number];

/** By what the caller has under way, in tasks. */
export const SIZES = ['few', 'some', 'many'] as const;
export type Size = (typeof SIZES)[number];

export type Lane = `${Priority}-${Size}` | `limit-${string}`;
/** Those that all share, the most urgent one first. */
export const LANES: readonly Lane[] = PRIORITIES.flatMap((priority) =>
  SIZES.map((size) => `${priority}-${size}` as const),
);

/** "again": it failed, and waits for its next try; "later": its caller wants it done later. */
export type When = 'now' | 'again' | 'later';
/** Of batches that wait for their time, the consumers as well. */
export const HELD = ['again', 'later'] as const satisfies readonly When[];

/** A batch, and where in its queue it stands. */
export interface QueuedKey extends BatchKey {
  readonly when: When;
  readonly lane: Lane;
}

const FEW_MAX = 10;
const SOME_MAX = 1_000;

/** `open`: tasks that the caller has sent before, and that are not done. */
export function laneFor(priority: Priority, open: number): Lane {
  if (open < FEW_MAX) return `${priority}-few`;
  return open < SOME_MAX ? `${priority}-some` : `${priority}-many`;
}

/** Of a namespace with a limit: see limits.ts. In a subject, and in the name of a consumer, there is no ".". */
export function ownLane(namespace: string): Lane {
  return `limit-${namespace.replaceAll('.', '~')}`;
}

/** Undefined for a lane that all share. */
export function namespaceOf(lane: string): string | undefined {
  return /^limit-(.+)$/.exec(lane)?.[1]?.replaceAll('~', '.');
}

/** Of what has had its turn already, and is to be done by somebody else. */
export function firstLane(lane: Lane): Lane {
  return `${priorityOf(lane)}-few`;
}

export function priorityOf(lane: Lane): Priority {
  return PRIORITIES.find((priority) => lane.startsWith(priority)) ?? 'normal';
}

export function taskSubject({ task }: QueueNames, key: QueuedKey): string {
  return `${task}.${key.when}.${key.lane}.${renderBatchKey(key)}`;
}

/** Of all batches of a call, wherever they stand. */
export function callFilter({ task }: QueueNames, call: string): string {
  return `${task}.*.*.${callToken(call)}.>`;
}

/** "cell.task.QUEUE.WHEN.LANE.…". */
export function parseQueuedKey(subject: string): QueuedKey {
  const [, , , when, lane] = subject.split('.');
  return { ...parseBatchKey(subject), when: when as When, lane: lane as Lane };
}
