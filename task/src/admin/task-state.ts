import { timestampMs } from '@bufbuild/protobuf/wkt';
import type { ConsumerInfo } from '@nats-io/jetstream';
import { outcomesOf } from '../calls/outcome.ts';
import { consumerStates } from '../queue/consumer-states.ts';
import { LANES, type Lane } from '../queue/lanes.ts';
import { DEFAULT_NAMESPACE } from '../queue/limits.ts';
import type { Queue } from '../queue/open-queue.ts';
import { placesOf, queuedBatches, queuedMessage, storedResults } from '../queue/stored-results.ts';
import { shownValue } from '../queue/values.ts';
import { type TaskAtWork, tasksAtWork } from './ask-workers.ts';
import { type BatchState, batchState } from './batch-state.ts';
import { idleWorkersAt } from './queue-status.ts';

/** Where a task is, and why. */
export type TaskState =
  | { readonly state: 'done'; readonly worker: string; readonly tookMs: number; readonly output: unknown }
  | { readonly state: 'failed'; readonly worker: string; readonly reason: string }
  | {
      readonly state: BatchState;
      /** Where it stands: "normal-few" and so on. */
      readonly lane: Lane;
      /** Batches that come before it in its lane, at most. */
      readonly before: number;
      /** Batches in more urgent lanes. */
      readonly urgent: number;
      readonly idleWorkers: number;
      /** Of its namespace, while so many of its tasks are under way as that allows. */
      readonly limit: { readonly namespace: string; readonly tasks: number } | undefined;
      readonly failures: number;
      /** Of its last try. */
      readonly reason: string | undefined;
      /** Milliseconds since 1970, for one that waits for its time. */
      readonly notBeforeMs: number | undefined;
      /** What its worker says of one that it is at. */
      readonly atWork: TaskAtWork | undefined;
    };

export interface CallState {
  readonly done: number;
  readonly failed: number;
  readonly open: number;
}

export async function callState(queue: Queue, call: string): Promise<CallState> {
  const done = new Set<number>();
  const failed = new Set<number>();
  for await (const { results } of storedResults(queue, call)) {
    for (const outcome of outcomesOf(results)) ('output' in outcome ? done : failed).add(outcome.place);
  }
  const batches = await queuedBatches(queue, call);
  const open = batches.reduce((total, { count }) => total + count, 0);
  return { done: done.size, failed: failed.difference(done).size, open };
}

/** Undefined if nothing is known of it: it was never sent, or its result is gone. */
export async function taskState(queue: Queue, call: string, place: number): Promise<TaskState | undefined> {
  let reason: string | undefined;
  let ended: TaskState | undefined;
  for await (const { results } of storedResults(queue, call)) {
    const { worker, taskUs, remainders } = results;
    const outcome = [...outcomesOf(results)].find((each) => each.place === place);
    if (outcome !== undefined && 'output' in outcome) {
      return { state: 'done', worker, tookMs: taskUs / 1_000, output: shownValue(outcome.output) };
    }
    if (outcome !== undefined) ended = { state: 'failed', worker, reason: outcome.reason };
    const placeOf = (index: number) => results.places[index] ?? results.firstPlace + index;
    const remainder = remainders.find(({ indexes }) => indexes.some((index) => placeOf(index) === place));
    if (remainder !== undefined) reason = remainder.reason;
  }
  return (await queuedState(queue, call, place, reason)) ?? ended;
}

async function queuedState(
  queue: Queue,
  call: string,
  place: number,
  reason: string | undefined,
): Promise<TaskState | undefined> {
  const consumers = await consumerStates(queue);
  for (const key of await queuedBatches(queue, call)) {
    const message = await queuedMessage(queue, key);
    if (message === undefined || !placesOf(message.batch).includes(place)) continue;
    const { failures, notBefore, namespace } = message.batch;
    const notBeforeMs = notBefore === undefined ? undefined : timestampMs(notBefore);
    const state = batchState(key, message, consumers);
    const atWork =
      state === 'begun' ? (await tasksAtWork(queue, call)).find((each) => each.place === place) : undefined;
    const { lane } = key;
    const idleWorkers = idleWorkersAt(consumers);
    const tasks = queue.limits.at(lane) ?? Infinity;
    const isAtLimit = (consumers.get(lane)?.num_ack_pending ?? 0) >= tasks;
    return {
      state,
      lane,
      ...ahead(consumers, lane, message.sequence),
      idleWorkers,
      limit: isAtLimit ? { namespace: namespace || DEFAULT_NAMESPACE, tasks } : undefined,
      failures,
      reason,
      notBeforeMs,
      atWork,
    };
  }
  return undefined;
}

function ahead(consumers: ReadonlyMap<string, ConsumerInfo>, lane: Lane, sequence: number) {
  const pending = (name: Lane) => consumers.get(name)?.num_pending ?? 0;
  // Between two numbers of one lane there are others.
  const between = sequence - (consumers.get(lane)?.delivered.stream_seq ?? 0) - 1;
  // Those of namespaces take turns with "normal".
  const rank = LANES.indexOf(LANES.includes(lane) ? lane : 'normal-some');
  const urgent = LANES.slice(0, rank).reduce((sum, each) => sum + pending(each), 0);
  return { before: Math.max(0, Math.min(between, pending(lane) - 1)), urgent };
}
