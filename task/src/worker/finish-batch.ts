/**
 * The end of a batch, in an order that loses nothing: its result is stored, then what is left of it is sent as batches of
 * their own, then it leaves the queue. Whoever gets it again after a crash in between finds the result, and goes on from there.
 */
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import {
  FailedTasksSchema,
  type TaskFailure,
  type TaskRemainder,
  type TaskResults,
  TaskResultsSchema,
} from '@cell/proto';
import { isApiError } from '../queue/api-error.ts';
import { firstLane } from '../queue/lanes.ts';
import type { BatchKey } from '../queue/names.ts';
import { renderBatchKey } from '../queue/names.ts';
import type { Queue } from '../queue/open-queue.ts';
import { sendBatch } from '../queue/send-batch.ts';
import { storedResult } from '../queue/stored-results.ts';
import { type SendOptions, untilStored } from '../queue/until-stored.ts';
import { REFERENCE_MARK } from '../queue/value-reference.ts';
import { TaskError } from '../task-error.ts';
import { FELL_SILENT, type HeldBatch, NOTHING } from './held-batch.ts';

const EXISTS = 10_071;
const NO_ROOM: readonly string[] = ['CELL_E_LIMIT', 'CELL_E_DISK_FULL'];

export interface WorkFigures {
  readonly worker: string;
  readonly taskUs: number;
  readonly processorUs: number;
  readonly concurrency: number;
}

/** Returns false if somebody else's result was there first, which then counts. */
export async function finishBatch(
  queue: Queue,
  batch: HeldBatch,
  figures: WorkFigures,
  options: SendOptions,
): Promise<boolean> {
  const { firstPlace, places, outputs, failures, remainders, isCancelled: cancelled } = batch;
  const mine = create(TaskResultsSchema, {
    ...figures,
    firstPlace,
    places: [...places],
    outputs,
    failures,
    remainders,
    cancelled,
  });
  const other = await storeFirst(queue, batch.key, mine, options);
  await settle(queue, batch, other ?? mine, options);
  return other === undefined;
}

/** What follows from a result that is stored. */
export async function settle(
  queue: Queue,
  batch: HeldBatch,
  results: TaskResults,
  options: SendOptions,
): Promise<void> {
  const { remainders, failures, worker, cancelled } = results;
  await Promise.all(remainders.map((remainder) => sendRemainder(queue, batch, remainder, options)));
  if (failures.length > 0 && !cancelled) await keepFailed(queue, batch, failures, worker, options);
  await dropInputs(queue, batch, results);
  queue.connection.publish(batch.delivery.reply, '+ACK');
}

/** Those that are stored beside the batch, of tasks that are over. */
async function dropInputs(queue: Queue, batch: HeldBatch, { outputs, failures }: TaskResults): Promise<void> {
  for (const [index, input] of batch.inputs.entries()) {
    if (input[0] !== REFERENCE_MARK) continue;
    const isOver = (outputs[index]?.length ?? 0) > 0 || failures.some((each) => each.index === index);
    if (isOver) await queue.large.dropInputs(batch.key.call, batch.placeOf(index));
  }
}

async function keepFailed(
  queue: Queue,
  batch: HeldBatch,
  failures: readonly TaskFailure[],
  worker: string,
  options: SendOptions,
): Promise<void> {
  const failed = create(FailedTasksSchema, {
    places: failures.map(({ index }) => batch.placeOf(index)),
    inputs: failures.map(({ index }) => batch.inputs[index] ?? NOTHING),
    errors: failures.map(({ error }) => error),
    worker,
    lane: batch.key.lane,
    namespace: batch.namespace,
  });
  for (const { index } of failures) {
    const owner = { call: batch.key.call, place: batch.placeOf(index) };
    await queue.large.copy('task', 'failed', owner, batch.inputs[index] ?? NOTHING, options).catch((error: unknown) => {
      // People still see what failed, and why.
      if (!(error instanceof TaskError && NO_ROOM.includes(error.code))) throw error;
    });
  }
  const bytes = toBinary(FailedTasksSchema, failed);
  await untilStored(options, async () => {
    await queue.jetstream.publish(`${queue.names.failed}.${renderBatchKey(batch.key)}`, bytes);
  });
}

/** Gives back what is stored, if it is somebody else's. */
export async function storeFirst(
  queue: Queue,
  key: BatchKey,
  results: MessageInitShape<typeof TaskResultsSchema>,
  options: SendOptions,
): Promise<TaskResults | undefined> {
  const bytes = toBinary(TaskResultsSchema, create(TaskResultsSchema, results));
  const subject = `${queue.names.result}.${renderBatchKey(key)}`;
  let other: TaskResults | undefined;
  await untilStored(options, async () => {
    try {
      await queue.jetstream.publish(subject, bytes, { expect: { lastSubjectSequence: 0 } });
    } catch (error) {
      if (!isApiError(error, [EXISTS])) throw error;
      // If it is gone already, others have long gone on with what was left.
      const stored = (await storedResult(queue, key)) ?? create(TaskResultsSchema);
      // The answer to an earlier try may have been lost.
      if (!isSame(toBinary(TaskResultsSchema, stored), bytes)) other = stored;
    }
  });
  return other;
}

function isSame(one: Uint8Array, two: Uint8Array): boolean {
  return Buffer.compare(one, two) === 0;
}

async function sendRemainder(
  queue: Queue,
  batch: HeldBatch,
  { indexes, failures, notBefore, reason }: TaskRemainder,
  options: SendOptions,
): Promise<void> {
  const { key, inputs, largeOutputs, namespace } = batch;
  const places = indexes.map((index) => batch.placeOf(index));
  const [firstPlace = 0] = places;
  const place = { firstPlace, count: places.length, generation: key.generation + 1 };
  const stand =
    notBefore === undefined
      ? { when: 'now' as const, lane: queue.limits.laneOf(namespace) ?? firstLane(key.lane) }
      : { when: 'again' as const, lane: key.lane };
  const child = { call: key.call, ...place, ...stand };
  const left = indexes.map((index) => inputs[index]).filter((input) => input !== undefined);
  const suspect = reason === FELL_SILENT || (batch.isSuspect && failures === batch.failuresBefore);
  const content = { firstPlace, places, inputs: left, failures, notBefore, largeOutputs, namespace, suspect };
  await sendBatch(queue, child, content, options);
}
