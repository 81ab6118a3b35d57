import { TaskError } from '../task-error.ts';

/** When a task is to be done, if not as soon as there is a worker for it. */
export interface Delay {
  /** No worker begins it earlier than so long from now. */
  readonly delayMs?: number | undefined;
  /** No worker begins it before. */
  readonly at?: Date | undefined;
}

/** Not the whole of a queue: programs get these types, and none of the NATS client. */
interface HasTime {
  readonly time: { measure(): Promise<void>; nowMs(): number };
}

const DAY_MS = 86_400_000;
const DELAY_MS_MAX = 30 * DAY_MS;

/** How to find out the time, by the clocks of the servers; undefined if there is nothing to wait for. */
export function notBeforeOf({ delayMs, at }: Delay): ((queue: HasTime) => Promise<number>) | undefined {
  if (delayMs === undefined && at === undefined) return undefined;
  if (delayMs !== undefined && at !== undefined) {
    throw new TaskError('CELL_E_INVALID', 'A task has either "delayMs" or "at"');
  }
  const waitMs = delayMs ?? Number(at) - Date.now();
  if (!(waitMs <= DELAY_MS_MAX) || (delayMs !== undefined && delayMs < 0)) {
    const given = delayMs === undefined ? `"at" is ${String(at)}` : `"delayMs" is ${delayMs}`;
    throw new TaskError('CELL_E_INVALID', `A task can wait for up to ${DELAY_MS_MAX / DAY_MS} days; ${given}`);
  }
  if (waitMs <= 0) return undefined;
  if (at !== undefined) return () => Promise.resolve(at.getTime());
  return async ({ time }) => {
    await time.measure();
    return Math.ceil(time.nowMs() + waitMs);
  };
}
