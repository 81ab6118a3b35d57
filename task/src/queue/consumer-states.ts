import type { ConsumerInfo } from '@nats-io/jetstream';
import { LANES } from './lanes.ts';
import type { Queue } from './open-queue.ts';
import { patiently } from './patiently.ts';

/** Of all lanes, and of what waits for its time, by the names of their consumers. */
export function consumerStates({ manager, names }: Queue): Promise<ReadonlyMap<string, ConsumerInfo>> {
  return patiently(async () => {
    const states = new Map<string, ConsumerInfo>();
    for await (const info of manager.consumers.list(names.taskStream)) states.set(info.name, info);
    return states;
  });
}

/** Whether anybody asks for tasks, or is at some. */
export async function hasWorkers(queue: Queue): Promise<boolean> {
  const states = await consumerStates(queue);
  return [...LANES, ...queue.limits.lanes].some((lane) => {
    const { num_waiting = 0, num_ack_pending = 0 } = states.get(lane) ?? {};
    return num_waiting + num_ack_pending > 0;
  });
}
