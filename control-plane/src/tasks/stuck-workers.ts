import type { QueueFigures } from '@cell/task';
import { isFinal } from '../model/entities.ts';
import type { FleetState } from '../state/fleet-state.ts';

/** Since when workers have been free while tasks wait, by their names. */
export type FreeWorkers = Map<string, number>;

const FREE_MS_MAX = 60_000;
const REASON = 'it was free for a minute, and took no tasks although some wait';

/** Instances of a job that are there and do nothing, one at a time. What does not answer may be busy. */
export function findStuck(
  state: Pick<FleetState, 'allocationsOfJob' | 'nodes'>,
  job: string,
  { ready, workers }: Pick<QueueFigures, 'ready' | 'workers'>,
  free: FreeWorkers,
  nowMs: number,
): readonly { readonly id: string; readonly reason: string }[] {
  for (const row of state.allocationsOfJob(job)) {
    // As workers call themselves by what the agent tells them.
    const name = `${job}-${row.instance}@${state.nodes.get(row.nodeId)?.name ?? ''}`;
    const worker = workers.find((each) => each.worker === name);
    const isFree = ready > 0 && worker?.running === 0;
    if (!isFree || isFinal(row) || row.desired === 'stop') {
      free.delete(name);
      continue;
    }
    const sinceMs = free.get(name) ?? nowMs;
    free.set(name, sinceMs);
    if (nowMs - sinceMs < FREE_MS_MAX || (worker.idleMs ?? FREE_MS_MAX) < FREE_MS_MAX) continue;
    free.delete(name);
    return [{ id: row.id, reason: REASON }];
  }
  return [];
}
