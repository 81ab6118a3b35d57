import { consumerStates } from '../queue/consumer-states.ts';
import { type QueuedKey, taskSubject } from '../queue/lanes.ts';
import type { Queue } from '../queue/open-queue.ts';
import { queuedBatches, queuedMessage } from '../queue/stored-results.ts';
import { REFERENCE_MARK } from '../queue/value-reference.ts';
import { storeFirst } from '../worker/finish-batch.ts';
import { type BatchState, batchState } from './batch-state.ts';

/** What callers are told as the reason. */
export const CANCELLED = 'It was cancelled';
/** Each costs the servers a sync to their disks, which they do for several at once. */
const TOGETHER = 64;

/**
 * Ends what is left of a call: whoever waits for it is told, and what a worker returns after that does not count. Returns
 * how many tasks that were.
 */
export async function cancelCall(queue: Queue, call: string, signal: AbortSignal): Promise<number> {
  return cancelBatches(queue, await queuedBatches(queue, call), ['waiting', 'begun', 'later'], signal);
}

/**
 * Ends all that waits in a queue, also for another try; what workers are at goes on. Returns how many tasks that were, and
 * tells it on the way: each batch takes the servers a few milliseconds.
 */
export async function purgeQueue(
  queue: Queue,
  signal: AbortSignal,
  onProgress: (count: number) => void = () => {},
): Promise<number> {
  return cancelBatches(queue, await queuedBatches(queue), ['waiting', 'later'], signal, onProgress);
}

async function cancelBatches(
  queue: Queue,
  keys: readonly QueuedKey[],
  states: readonly BatchState[],
  signal: AbortSignal,
  onProgress: (count: number) => void = () => {},
): Promise<number> {
  const { manager, names } = queue;
  let count = 0;
  for (let first = 0; first < keys.length; first += TOGETHER) {
    signal.throwIfAborted();
    // Workers go on taking some in the meantime.
    const consumers = await consumerStates(queue);
    const cancelled = keys.slice(first, first + TOGETHER).map(async (key) => {
      const message = await queuedMessage(queue, key);
      // Without one it was done in the meantime.
      if (message === undefined || !states.includes(batchState(key, message, consumers))) return 0;
      const { firstPlace, places, inputs } = message.batch;
      const failures = inputs.map((_, index) => ({ index, error: CANCELLED }));
      const outputs = inputs.map(() => new Uint8Array(0));
      const results = { firstPlace, places, outputs, failures, cancelled: true };
      if ((await storeFirst(queue, key, results, { signal })) !== undefined) return 0;
      await manager.streams.purge(names.taskStream, { filter: taskSubject(names, key) });
      if (inputs[0]?.[0] === REFERENCE_MARK) await queue.large.dropInputs(key.call, key.firstPlace);
      return inputs.length;
    });
    for (const each of await Promise.all(cancelled)) count += each;
    onProgress(count);
  }
  return count;
}
