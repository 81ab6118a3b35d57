import { AckPolicy, type ConsumerConfig, type JetStreamManager } from '@nats-io/jetstream';
import { TaskError } from '../task-error.ts';
import { isApiError } from './api-error.ts';
import { HELD, LANES, type Lane, ownLane } from './lanes.ts';
import type { QueueNames } from './names.ts';

/** Batches of a worker that says nothing for as long are given to others. */
export const SILENCE_MS_MAX = 15_000;
/** Of one that has to be moved only. */
const MOVING_MS_MAX = 5_000;
/** Of waiting workers. */
const PULLS_MAX = 8_192;
const NS_PER_MS = 1_000_000;
/** Made by somebody else in the meantime. */
const EXISTS = [10_013, 10_105, 10_148];
/** Of the version that had one consumer for all. */
const EARLIER = 'workers';
const COMMON = { ack_policy: AckPolicy.Explicit, max_waiting: PULLS_MAX };
const NO_LIMIT = -1;

/** One for each lane, and for what waits for its time. */
export async function makeConsumers(manager: JetStreamManager, names: QueueNames): Promise<void> {
  const there = new Set<string>();
  for await (const { name } of manager.consumers.list(names.taskStream)) there.add(name);
  if (there.has(EARLIER)) await adoptEarlier(manager, names);
  const lanes = LANES.map((lane) => laneConfig(names, lane));
  const held = HELD.map((when) => ({
    durable_name: when,
    filter_subject: `${names.task}.${when}.>`,
    ack_wait: MOVING_MS_MAX * NS_PER_MS,
  }));
  const missing = [...lanes, ...held].filter(({ durable_name }) => !there.has(durable_name));
  // What waits for its time counts as given to somebody, and must not stop all others.
  await Promise.all(missing.map((each) => add(manager, names, { ...COMMON, ...each, max_ack_pending: NO_LIMIT })));
}

/** Makes or changes the consumer of a namespace, which hands out so many batches at a time. */
export async function setOwnLane(
  manager: JetStreamManager,
  names: QueueNames,
  namespace: string,
  max_ack_pending = NO_LIMIT,
): Promise<void> {
  const lane = ownLane(namespace);
  await add(manager, names, { ...COMMON, ...laneConfig(names, lane), max_ack_pending });
  await manager.consumers.update(names.taskStream, lane, { max_ack_pending });
}

function laneConfig({ task }: QueueNames, lane: Lane) {
  return { durable_name: lane, filter_subject: `${task}.now.${lane}.>`, ack_wait: SILENCE_MS_MAX * NS_PER_MS };
}

async function add(manager: JetStreamManager, names: QueueNames, config: Partial<ConsumerConfig>): Promise<void> {
  try {
    await manager.consumers.add(names.taskStream, config);
  } catch (error) {
    if (!isApiError(error, EXISTS)) throw error;
  }
}

/** Its tasks have other subjects. An empty queue is taken over; what is in another one only that version can do. */
async function adoptEarlier(manager: JetStreamManager, { taskStream, tasks }: QueueNames): Promise<void> {
  // From here on callers of that version are refused, and say so.
  const { state } = await manager.streams.update(taskStream, { subjects: [tasks] });
  if (state.messages > 0) {
    await manager.streams.update(taskStream, { subjects: [tasks.replace(/(\.\*)+$/, '.>')] });
    const name = taskStream.replace('cell-task-', '');
    const todo = 'let its workers finish them, or take them out by its "cellctl task purge"';
    const message = `The queue "${name}" has tasks of an earlier version of Cell, which only that one can do; ${todo}`;
    throw new TaskError('CELL_E_UNSUPPORTED', message);
  }
  await manager.consumers.delete(taskStream, EARLIER);
}
