import { setTimeout as wait } from 'node:timers/promises';
import { backoffMs } from '@cell/base';
import { isApiError } from './api-error.ts';
import { isPassing } from './patiently.ts';

/** "Maximum messages per subject", "maximum messages", "maximum bytes": one code for what a stream refuses by its limits. */
export const STORE_REFUSED = 10_077;
/** Errors of the client that stay as they are. */
const HOPELESS = [
  'ClosedConnectionError',
  'DrainingConnectionError',
  'InvalidArgumentError',
  'PermissionViolationError',
];
const RETRY = { minMs: 50, maxMs: 2_000, random: Math.random };

export interface SendOptions {
  readonly signal: AbortSignal;
  /** Called with the reason each time that it has to be tried again. */
  readonly onWait?: ((reason: string) => void) | undefined;
}

export async function untilStored({ signal, onWait }: SendOptions, store: () => Promise<void>): Promise<void> {
  for (let failures = 0; ; failures += 1) {
    signal.throwIfAborted();
    try {
      await store();
      return;
    } catch (error) {
      signal.throwIfAborted();
      if (HOPELESS.includes((error as Error).name)) throw error;
      onWait?.(reasonOf(error));
      await wait(backoffMs(Math.min(failures, 10), RETRY), undefined, { signal }).catch(() => {});
    }
  }
}

function reasonOf(error: unknown): string {
  if (isApiError(error, [STORE_REFUSED])) return 'the queue is full';
  const { name, message } = error as Error;
  // A server whose disk is full gives no answer.
  if (name === 'TimeoutError')
    return 'the servers do not confirm it; if that lasts their logs say why, such as a full disk';
  // So the client calls it when nobody listens for a stream.
  const hasNoLeader = name === 'JetStreamNotEnabled' || isPassing(error);
  return hasNoLeader ? 'no server leads the queue just now' : message;
}
