import { fromBinary } from '@bufbuild/protobuf';
import { FailedTasksSchema } from '@cell/proto';
import { LANES } from '../queue/lanes.ts';
import type { ValueOwner } from '../queue/large-values.ts';
import { type BatchKey, callToken, parseBatchKey } from '../queue/names.ts';
import type { Queue } from '../queue/open-queue.ts';
import { sendBatch } from '../queue/send-batch.ts';
import { readStream } from '../queue/stored-results.ts';
import { parseReference } from '../queue/value-reference.ts';
import { shownValue } from '../queue/values.ts';

export interface FailedTask {
  readonly call: string;
  readonly place: number;
  readonly input: unknown;
  readonly reason: string;
  readonly worker: string;
  readonly atMs: number;
}

interface Failed {
  readonly key: BatchKey;
  readonly sequence: number;
  readonly atMs: number;
  readonly data: Uint8Array;
}

/** Tasks that were given up, the oldest first; of all calls, if none is named. */
export async function* failedTasks(queue: Queue, call: string | undefined): AsyncGenerator<FailedTask> {
  for await (const { key, atMs, data } of letters(queue, call)) {
    const { places, inputs, errors, worker } = fromBinary(FailedTasksSchema, data);
    for (const [index, place] of places.entries()) {
      const input = shownValue(inputs[index] ?? new Uint8Array(1));
      yield { call: key.call, place, input, reason: errors[index] ?? '', worker, atMs };
    }
  }
}

/** Sends them again, each with all its attempts. Returns how many that were. */
export async function retryFailed(queue: Queue, call: string | undefined, signal: AbortSignal): Promise<number> {
  let count = 0;
  for await (const { key, sequence, data } of letters(queue, call)) {
    const { places, inputs, lane, namespace } = fromBinary(FailedTasksSchema, data);
    const [firstPlace = 0] = places;
    const owned = places.map((place, index) => bringBack(queue, { call: key.call, place }, inputs[index], signal));
    // Newer ones have taken the room of a large input.
    if ((await Promise.all(owned)).includes(false)) continue;
    const shared = LANES.find((each) => each === lane) ?? 'normal-some';
    const stand = { when: 'now' as const, lane: queue.limits.laneOf(namespace) ?? shared };
    const next = { call: key.call, firstPlace, count: places.length, generation: key.generation + 1, ...stand };
    const batch = { firstPlace, places, inputs, namespace, largeOutputs: true };
    await queue.callerRoom.send(data.length, { signal }, () => sendBatch(queue, next, batch, { signal }));
    await queue.manager.streams.deleteMessage(queue.names.failedStream, sequence, false);
    count += places.length;
  }
  return count;
}

/** Returns false if an input that is stored beside its letter is gone. */
async function bringBack(
  queue: Queue,
  owner: ValueOwner,
  input: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const reference = input === undefined ? undefined : parseReference(input);
  if (input === undefined || reference === undefined) return true;
  if (await queue.large.copy('failed', 'task', owner, input, { signal })) return true;
  // Workers of earlier versions can't read it, and leave it where it was.
  return (await queue.large.load('task', owner, reference)) !== undefined;
}

async function* letters(queue: Queue, call: string | undefined): AsyncGenerator<Failed> {
  const { failedStream, failed } = queue.names;
  const filter = call === undefined ? `${failed}.>` : `${failed}.${callToken(call)}.>`;
  for await (const { subject, seq, data, info } of readStream(queue, failedStream, filter)) {
    yield { key: parseBatchKey(subject), sequence: seq, atMs: info.timestampNanos / 1e6, data };
  }
}
