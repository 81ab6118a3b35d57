/** The places at which a worker does tasks: so many at a time, each the next one of the batches that it holds. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AnyTask, TaskContext } from '../define-task.ts';
import { checkValue } from '../define-task.ts';
import { parseReference } from '../queue/value-reference.ts';
import { decodeValue, encodeValue } from '../queue/values.ts';
import type { HeldBatch } from './held-batch.ts';

/** How long tasks may follow each other before signals and messages get a turn. */
const STRETCH_MS_MAX = 10;
const CHECK_MS_MAX = 1_000;
/** Of what a task says of itself. */
const PROGRESS_LENGTH_MAX = 200;

interface Progress {
  readonly share: number | undefined;
  readonly text: string;
}

interface PlacesOptions {
  readonly concurrency: number;
  /** Of the places: "web-3" has "web-3#0", "web-3#1" and so on. */
  readonly worker: string;
  readonly onFailure: (batch: HeldBatch, index: number, reason: string) => void;
  /** Of an input that is stored beside its batch. */
  readonly loadInput: (batch: HeldBatch, index: number) => Promise<Uint8Array>;
  /** Gives back what stands for an output that is stored beside its results. */
  readonly storeOutput: (batch: HeldBatch, index: number, output: Uint8Array) => Promise<Uint8Array>;
  /** When all of a batch is done. */
  readonly onDone: (batch: HeldBatch) => void;
  /** When a task has said how far it is: see `takeNews`. */
  readonly onNews: () => void;
}

/** A task under way. */
export interface Try {
  readonly context: Context;
  readonly begunMs: number;
  /** Ends the wait for its handler. */
  readonly abandon: (reason: Error) => void;
}

/** What was not begun of a batch. */
export interface Rest {
  readonly batch: HeldBatch;
  readonly indexes: readonly number[];
}

export class TaskPlaces {
  readonly #definition: AnyTask;
  readonly #options: PlacesOptions;
  readonly #batches: HeldBatch[] = [];
  /** Those that have a place to themselves, and since when. */
  readonly #serial = new Map<HeldBatch, number>();
  readonly #tries = new Map<number, Try>();
  readonly #free: number[];
  readonly #timer: NodeJS.Timeout;
  /** Of tasks that were not begun, and have no place yet. */
  waiting = 0;
  /** Of tasks that ended, in whatever way. */
  done = 0;
  /** As `performance.now()` has it. */
  lastDoneMs: number | undefined;

  constructor(definition: AnyTask, options: PlacesOptions) {
    this.#definition = definition;
    this.#options = options;
    this.#free = Array.from({ length: options.concurrency }, (_, place) => place);
    this.#timer = setInterval(() => this.#endLate(), Math.min(CHECK_MS_MAX, Math.ceil(definition.timeoutMs / 10)));
  }

  get free(): number {
    return this.#free.length;
  }

  /** Under way, the oldest first; without those that return their output at once. */
  get running(): readonly Try[] {
    return [...this.#tries.values()].sort((one, two) => one.begunMs - two.begunMs);
  }

  /** Those under way that have said something since the last time. */
  takeNews(): readonly Context[] {
    const contexts = [...this.#tries.values()].map(({ context }) => context);
    return contexts.filter((context) => context.takeNews());
  }

  add(batch: HeldBatch): void {
    this.#batches.push(batch);
    this.waiting += batch.left;
    for (let starts = Math.min(this.#free.length, batch.isSerial ? 1 : batch.left); starts > 0; starts -= 1) {
      // The one that has been idle for longest, so that all of them work also where one batch follows another.
      const place = this.#free.shift();
      if (place !== undefined) void this.#work(place);
    }
  }

  /** Takes back what was not begun. */
  takeWaiting(): readonly Rest[] {
    this.waiting = 0;
    return [...this.#batches.splice(0), ...this.#serial.keys()].map(takeRest);
  }

  /** The same, of batches that one place has been at for so long. */
  takeSlow(durationMs: number): readonly Rest[] {
    const slow = [...this.#serial].filter(([, sinceMs]) => performance.now() - sinceMs > durationMs);
    return slow.map(([batch]) => takeRest(batch));
  }

  /** Ends what is under way, as far as handlers heed their signal; each ends with `reason`. */
  abandon(reason: Error): void {
    for (const { context, abandon } of this.#tries.values()) {
      context.abort(reason);
      abandon(reason);
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #work(place: number): Promise<void> {
    let begunMs = performance.now();
    let stretchMs = begunMs;
    for (let batch = this.#next(); batch !== undefined; batch = this.#next(batch)) {
      const index = batch.next;
      batch.next += 1;
      batch.begun += 1;
      try {
        // Also of one that is there at once: the places take turns.
        const output = await this.#begin(batch, index, place, begunMs);
        batch.finish(index, batch.isLarge(output) ? await this.#options.storeOutput(batch, index, output) : output);
      } catch (error) {
        this.#options.onFailure(batch, index, reasonOf(error));
      }
      this.#tries.delete(place);
      const endedMs = performance.now();
      batch.takenMs += endedMs - begunMs;
      this.done += 1;
      this.lastDoneMs = endedMs;
      if (batch.left === 0) this.#options.onDone(batch);
      begunMs = endedMs;
      if (endedMs - stretchMs > STRETCH_MS_MAX) {
        await nextTurn();
        begunMs = performance.now();
        stretchMs = begunMs;
      }
    }
    this.#free.push(place);
  }

  /** The batch whose next task a place begins; `last`: the one that it was at. */
  #next(last?: HeldBatch): HeldBatch | undefined {
    if (last?.isSerial === true) {
      if (last.next < last.inputs.length) return last;
      this.#serial.delete(last);
    }
    const [batch] = this.#batches;
    if (batch === undefined) return undefined;
    const taken = batch.isSerial ? batch.inputs.length : 1;
    this.waiting -= taken;
    if (batch.next + taken === batch.inputs.length) this.#batches.shift();
    if (batch.isSerial) this.#serial.set(batch, performance.now());
    return batch;
  }

  /** A handler that returns its output at once has nothing to be stopped by. */
  #begin(batch: HeldBatch, index: number, place: number, begunMs: number): Uint8Array | Promise<Uint8Array> {
    const { input, output, handler } = this.#definition;
    const bytes = batch.inputs[index] as Uint8Array;
    const context = new Context(batch, index, `${this.#options.worker}#${place}`, this.#options.onNews);
    if (handler === undefined) throw new Error('The task has no handler');
    if (parseReference(bytes) !== undefined) {
      const loaded = this.#options.loadInput(batch, index);
      const work = loaded.then((loadedBytes) => this.#handleChecked(decodeValue(loadedBytes), context));
      return this.#wait(place, context, begunMs, work);
    }
    const value = decodeValue(bytes) as never;
    if (input !== undefined) return this.#wait(place, context, begunMs, this.#handleChecked(value, context));
    const result = handler(value, context);
    if (result instanceof Promise || output !== undefined) {
      const checked = async () => encodeValue(await checkValue(output, await result, 'The output'));
      return this.#wait(place, context, begunMs, checked());
    }
    return encodeValue(result);
  }

  async #handleChecked(value: unknown, context: Context): Promise<Uint8Array> {
    const { input, output, handler } = this.#definition;
    const checked = await checkValue(input, value, 'The input');
    return encodeValue(await checkValue(output, await handler?.(checked, context), 'The output'));
  }

  #wait(place: number, context: Context, begunMs: number, work: Promise<Uint8Array>): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#tries.set(place, { context, begunMs, abandon: reject });
      work.then(resolve, reject);
    });
  }

  #endLate(): void {
    const { timeoutMs } = this.#definition;
    const now = performance.now();
    for (const { context, begunMs, abandon } of this.#tries.values()) {
      if (now - begunMs < timeoutMs) continue;
      const reason = new Error(`It took longer than its timeout of ${timeoutMs} ms`);
      context.abort(reason);
      abandon(reason);
    }
  }
}

/** Most handlers never ask for the signal, and making one takes longer than they do. */
export class Context implements TaskContext {
  readonly failures: number;
  readonly worker: string;
  /** What it said last. */
  said: Progress | undefined;
  #isNews = false;
  readonly #onNews: () => void;
  readonly #batch: HeldBatch;
  readonly #index: number;
  #controller: AbortController | undefined;

  constructor(batch: HeldBatch, index: number, worker: string, onNews: () => void) {
    this.#onNews = onNews;
    this.#batch = batch;
    this.#index = index;
    this.failures = batch.failuresBefore;
    this.worker = worker;
  }

  get call(): string {
    return this.#batch.key.call;
  }

  get place(): number {
    return this.#batch.placeOf(this.#index);
  }

  get id(): string {
    return `${this.call}/${this.place}`;
  }

  /** Handlers may take it out of the context. */
  get progress(): TaskContext['progress'] {
    return (share, text = '') => {
      // What can't be right fails no task.
      const known = share === undefined || Number.isNaN(share) ? undefined : Math.min(1, Math.max(0, share));
      this.said = { share: known, text: String(text).slice(0, PROGRESS_LENGTH_MAX) };
      this.#isNews = true;
      this.#onNews();
    };
  }

  takeNews(): boolean {
    const isNews = this.#isNews;
    this.#isNews = false;
    return isNews;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  abort(reason: Error): void {
    this.#controller ??= new AbortController();
    this.#controller.abort(reason);
  }
}

function takeRest(batch: HeldBatch): Rest {
  const indexes = [...batch.inputs.keys()].slice(batch.next);
  batch.next = batch.inputs.length;
  return { batch, indexes };
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message || error.name : String(error);
}
