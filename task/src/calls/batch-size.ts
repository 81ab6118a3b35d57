import type { TaskResults } from '@cell/proto';
import { valueBytes } from '../queue/value-reference.ts';

/** A worker that takes a batch should have it done within this: others may be free, and results come together. */
const BATCH_MS = 50;
const BATCH_TASKS_MAX = 4_000;
/** Well below what a message may hold, since outputs differ. */
const OUTPUTS_BYTES_MAX = 128 * 1024;
const US_PER_MS = 1_000;

export interface TaskFigures extends Pick<TaskResults, 'taskUs' | 'processorUs' | 'concurrency'> {
  /** The mean. */
  readonly outputBytes: number;
}

export function figuresOf(results: TaskResults): TaskFigures {
  const { taskUs, processorUs, concurrency, outputs } = results;
  const bytes = outputs.reduce((total, output) => total + valueBytes(output), 0);
  return { taskUs, processorUs, concurrency, outputBytes: bytes / Math.max(1, outputs.length) };
}

/**
 * How many tasks go into one batch. Each batch costs the servers a sync to their disks, a task does not; but a batch is
 * done by one worker, and under a limit at one of its places.
 */
export function batchSize(figures: TaskFigures | undefined, isLimited: boolean): number {
  // Until one was done nobody knows how long it takes.
  if (figures === undefined) return 1;
  const { taskUs, processorUs, concurrency, outputBytes } = figures;
  // Tasks that wait for something else than its processor go side by side.
  const byTime = (BATCH_MS * US_PER_MS * (isLimited ? 1 : concurrency)) / Math.max(taskUs, 1);
  const byProcessor = (BATCH_MS * US_PER_MS) / Math.max(processorUs, 1);
  const byBytes = OUTPUTS_BYTES_MAX / Math.max(outputBytes, 1);
  return Math.max(1, Math.min(BATCH_TASKS_MAX, Math.floor(Math.min(byTime, byProcessor, byBytes))));
}
