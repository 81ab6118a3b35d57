import type { HeldBatch } from './held-batch.ts';

/** How much newer figures count. */
const WEIGHT = 0.2;
/** Tasks for as long lie ready, so that no place waits for the next batch to come. */
const AHEAD_MS = 10;
/** Waiting for the end of one that takes no longer costs less than giving a task to another worker. */
const BRIEF_MS = 50;
/** Asking the system takes longer than a small task. */
const PERIOD_MS = 100;
const US_PER_MS = 1_000;

interface Places {
  readonly free: number;
  readonly waiting: number;
}

/** Measures tasks, to ask for as many as there is room for. */
export class WorkMeter {
  readonly #concurrency: number;
  #taskMs: number | undefined;
  #tasksPerBatch = 1;
  #processorUs = 0;
  #tasksSince = 0;
  #usageSinceUs = processorUs();
  #measuredAtMs = performance.now();

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  /** How many batches to ask for. */
  wanted({ free, waiting }: Places): number {
    const room = free + this.#ahead - waiting;
    return room <= 0 ? 0 : Math.min(this.#concurrency, Math.ceil(room / this.#tasksPerBatch));
  }

  /** Whether one more would have to wait here for long, while another worker may be free. */
  isFull({ free, waiting }: Places): boolean {
    return free <= waiting && (this.#taskMs ?? Number.POSITIVE_INFINITY) > BRIEF_MS;
  }

  /** Tasks that may lie ready. Of those that take longer none should. */
  get #ahead(): number {
    if (this.#taskMs === undefined || this.#taskMs > BRIEF_MS) return 0;
    return Math.floor((this.#concurrency * AHEAD_MS) / Math.max(this.#taskMs, 0.001));
  }

  /** Of a batch that is done; microseconds for a task. */
  measure(batch: HeldBatch): { taskUs: number; processorUs: number; concurrency: number } {
    const count = batch.begun;
    // One that was only handed on says nothing of how long tasks take.
    if (count === 0) return { taskUs: 0, processorUs: 0, concurrency: this.#concurrency };
    const taskMs = batch.takenMs / count;
    this.#taskMs = this.#taskMs === undefined ? taskMs : mix(this.#taskMs, taskMs);
    this.#tasksPerBatch = Math.max(1, mix(this.#tasksPerBatch, count));
    // Batches overlap, so that no single one has a share of its own.
    this.#tasksSince += count;
    const now = performance.now();
    if (now > this.#measuredAtMs + PERIOD_MS) {
      const usageUs = processorUs();
      this.#processorUs = (usageUs - this.#usageSinceUs) / this.#tasksSince;
      this.#usageSinceUs = usageUs;
      this.#tasksSince = 0;
      this.#measuredAtMs = now;
    }
    return {
      taskUs: Math.ceil(taskMs * US_PER_MS),
      processorUs: Math.ceil(this.#processorUs),
      concurrency: this.#concurrency,
    };
  }
}

function mix(old: number, next: number): number {
  return old * (1 - WEIGHT) + next * WEIGHT;
}

function processorUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
