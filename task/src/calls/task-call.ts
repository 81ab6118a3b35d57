/**
 * One call: tasks that are sent under one id, each known by its place. Tells what becomes of each once, however often it
 * hears of it.
 */

import { fromBinary } from '@bufbuild/protobuf';
import { TaskProgressSchema, type TaskResults, TaskResultsSchema } from '@cell/proto';
import type { Subscription } from '@nats-io/transport-node';
import { askWorkers } from '../admin/ask-workers.ts';
import { hasWorkers } from '../queue/consumer-states.ts';
import { callFilter, type QueuedKey } from '../queue/lanes.ts';
import { VALUE_BYTES_MAX } from '../queue/large-values.ts';
import { type BatchKey, callToken, parseBatchKey, renderBatchKey } from '../queue/names.ts';
import { placesOf, queuedBatch, queuedBatches, storedResult, storedResults } from '../queue/stored-results.ts';
import { valueBytes } from '../queue/value-reference.ts';
import { TaskError } from '../task-error.ts';
import { batchSize, figuresOf, type TaskFigures } from './batch-size.ts';
import { isIn, Outbox, type SendingOptions } from './outbox.ts';
import { type Outcome, outcomesOf, type Progress } from './outcome.ts';

export interface TaskCallOptions extends SendingOptions {
  readonly onOutcome: (outcome: Outcome) => void;
  /** How far tasks are that say so. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/** Tasks of a call that are not yet done, or whose results nobody has read; and what inputs take. */
const OPEN_TASKS_MAX = 50_000;
const OPEN_BYTES_MAX = 64 * 2 ** 20;
/** Of outputs that nobody has read, and of those that are to come: some inputs are an address, and their outputs a page. */
const OUTPUT_BYTES_MAX = 512 * 2 ** 20;
/** Of batches, until one is done and tells how many tasks one should have; as many more after each pause. */
const UNMEASURED_MAX = 100;
const UNMEASURED_PAUSE_MS = 100;
/** Without any result since it looked last, one may have been lost on its way. */
const LOOK_MS = 5_000;

export class TaskCall {
  readonly #options: TaskCallOptions;
  readonly #subscription: Subscription;
  #progress: Subscription | undefined;
  readonly #outbox: Outbox;
  readonly #timer: NodeJS.Timeout;
  readonly #forget: () => void;
  readonly #open = new Map<number, number>();
  readonly #openBatches = new Map<string, BatchKey>();
  readonly #early = new Map<number, Outcome>();
  /** By their places, of which those that are behind are dropped. */
  #queued: BatchKey[] = [];
  /** Places of tasks that are in other batches than at first. */
  readonly #again = new Set<number>();
  #nextPlace = 0;
  #openBytes = 0;
  #unread = 0;
  #unreadBytes = 0;
  #unmeasuredMax = UNMEASURED_MAX;
  #figures: TaskFigures | undefined;
  #heardAtMs = performance.now();
  #changed: (() => void)[] = [];
  #isOver = false;

  constructor(options: TaskCallOptions) {
    const { queue, id } = options;
    this.#options = options;
    this.#outbox = new Outbox(options, {
      openBatches: () => this.#openBatches.size,
      onSent: (key) => this.#openBatches.set(renderBatchKey(key), key),
      onConfirmed: () => this.#tellChanged(),
      onStoredAside: (place, bytes) => this.#shrink(place, bytes),
    });
    this.#subscription = queue.connection.subscribe(`${queue.names.done}.${callToken(id)}.>`, {
      callback: (error, { subject, data }) => {
        if (error === null) this.#hear(parseBatchKey(subject), fromBinary(TaskResultsSchema, data));
      },
    });
    if (options.onProgress !== undefined) this.#follow(options.onProgress);
    this.#timer = setInterval(() => this.#listen(), LOOK_MS);
    this.#forget = queue.server.onReconnect(() => void this.#readStored().catch(() => {}));
  }

  /** How many were added. */
  get count(): number {
    return this.#nextPlace;
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Learns from earlier tasks how many belong together. */
  learn(figures: TaskFigures | undefined): void {
    this.#figures ??= figures;
  }

  /** For an id that was used before: what is queued or done is not sent again. Returns whether there is any. */
  async resume(): Promise<boolean> {
    const { queue, id } = this.#options;
    await queue.connection.flush();
    // In this order: what leaves the queue in between has a result by then.
    const queued = await queuedBatches(queue, id);
    const stored = await this.#readStored();
    const left = queued.filter((key) => !stored.has(renderBatchKey(key)));
    for (const key of left) this.#openBatches.set(renderBatchKey(key), key);
    this.#queued = left
      .filter(({ generation }) => generation === 0)
      .toSorted((one, two) => one.firstPlace - two.firstPlace);
    for (const key of left) if (key.generation > 0) await this.#expectAgain(key);
    return queued.length + stored.size > 0;
  }

  /** Waits for a task that somebody has sent already. */
  expect(): void {
    this.#opened(this.#nextPlace, 0);
    this.#nextPlace += 1;
  }

  /** What failed and is to be tried again, by itself or because somebody sent it again, has not failed yet. */
  async #expectAgain(key: QueuedKey): Promise<void> {
    const batch = await queuedBatch(this.#options.queue, key);
    for (const place of batch === undefined ? [] : placesOf(batch)) {
      this.#again.add(place);
      if (!('output' in (this.#early.get(place) ?? {}))) this.#early.delete(place);
    }
  }

  /** Returns the task's place. What is added in one go travels together. */
  add(input: Uint8Array): number {
    if (input.length > VALUE_BYTES_MAX) {
      const count = this.#nextPlace + 1;
      const message = `Input ${count} has ${input.length} bytes, and ${VALUE_BYTES_MAX} are allowed; store it elsewhere, and send where`;
      throw new TaskError('CELL_E_LIMIT', message);
    }
    const place = this.#nextPlace;
    const early = this.#early.get(place);
    const isQueued = this.#isQueued(place);
    // A batch has places that follow each other.
    if (early !== undefined || isQueued) this.#outbox.flush();
    this.#nextPlace += 1;
    if (early !== undefined) {
      this.#early.delete(place);
      this.#tell(early);
      return place;
    }
    this.#opened(place, input.length);
    if (!isQueued) this.#outbox.add(place, input, batchSize(this.#figures, this.#outbox.ownLane !== undefined));
    return place;
  }

  #opened(place: number, bytes: number): void {
    this.#open.set(place, bytes);
    this.#openBytes += bytes;
    this.#options.queue.underWay.tasks += 1;
  }

  #shrink(place: number, bytes: number): void {
    const before = this.#open.get(place);
    if (before === undefined) return;
    this.#open.set(place, bytes);
    this.#openBytes -= before - bytes;
  }

  /** Somebody has read it. */
  taken(outcome: Outcome): void {
    this.#unread -= 1;
    this.#unreadBytes -= bytesOf(outcome);
    if (this.#changed.length > 0 && !this.isFull) this.#tellChanged();
  }

  /** Whether more should wait: see `changed`. */
  get isFull(): boolean {
    if (this.#open.size + this.#unread >= OPEN_TASKS_MAX || this.#openBytes >= OPEN_BYTES_MAX) return true;
    if (this.#unreadBytes + this.#open.size * (this.#figures?.outputBytes ?? 0) >= OUTPUT_BYTES_MAX) return true;
    if (this.#outbox.isFull) return true;
    return this.#figures === undefined && this.#openBatches.size >= this.#unmeasuredMax;
  }

  /** Resolves at the next result or confirmation. */
  changed(): Promise<void> {
    if (this.#figures === undefined && this.#openBatches.size >= this.#unmeasuredMax) {
      // They take long, and there may be many workers.
      setTimeout(() => {
        this.#unmeasuredMax += UNMEASURED_MAX;
        this.#tellChanged();
      }, UNMEASURED_PAUSE_MS);
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#changed.push(resolve);
    return promise;
  }

  /** Resolves once the task at this place is on the disks of the servers. */
  confirmed(place: number): Promise<void> {
    return this.#outbox.confirmed(place);
  }

  /** Forgets what was not sent; what was sent goes on. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.queue.underWay.tasks -= this.#open.size;
    clearInterval(this.#timer);
    this.#forget();
    this.#outbox.end();
    if (this.#options.queue.connection.isClosed()) return;
    this.#subscription.unsubscribe();
    this.#progress?.unsubscribe();
  }

  #follow(onProgress: (progress: Progress) => void): void {
    const { queue, id } = this.#options;
    this.#progress = queue.connection.subscribe(`${queue.names.progress}.${callToken(id)}`, {
      callback(error, { data }) {
        if (error !== null) return;
        const { place, share, text } = fromBinary(TaskProgressSchema, data);
        onProgress({ place, share, text });
      },
    });
  }

  /** Takes out of the queue what no worker has. */
  async cancel(): Promise<void> {
    const { queue, id } = this.#options;
    await queue.manager.streams.purge(queue.names.taskStream, { filter: callFilter(queue.names, id) });
    if (this.#outbox.hasLarge) await queue.large.dropInputs(id);
  }

  #isQueued(place: number): boolean {
    if (this.#again.delete(place)) return true;
    let [first] = this.#queued;
    while (first !== undefined && place >= first.firstPlace + first.count) {
      this.#queued.shift();
      [first] = this.#queued;
    }
    return first !== undefined && isIn(first, place);
  }

  #hear(key: BatchKey, results: TaskResults): void {
    const { queue } = this.#options;
    this.#heardAtMs = performance.now();
    // Of one that only hands on it says nothing.
    if (results.taskUs > 0) this.#figures = figuresOf(results);
    this.#openBatches.delete(renderBatchKey(key));
    for (const { indexes } of results.remainders) {
      const [first = 0] = indexes;
      const firstPlace = results.places[first] ?? results.firstPlace + first;
      const child = { call: key.call, firstPlace, count: indexes.length, generation: key.generation + 1 };
      this.#openBatches.set(renderBatchKey(child), child);
    }
    for (const outcome of outcomesOf(results)) {
      const bytes = this.#open.get(outcome.place);
      if (bytes !== undefined) {
        this.#open.delete(outcome.place);
        this.#openBytes -= bytes;
        if (!this.#isOver) queue.underWay.tasks -= 1;
        this.#tell(outcome);
      } else if (outcome.place >= this.#nextPlace && !('output' in (this.#early.get(outcome.place) ?? {}))) {
        // What failed may have been sent again since.
        this.#early.set(outcome.place, outcome);
      }
    }
    this.#outbox.planFlush();
    this.#tellChanged();
  }

  #tell(outcome: Outcome): void {
    this.#unread += 1;
    this.#unreadBytes += bytesOf(outcome);
    this.#options.onOutcome(outcome);
  }

  #tellChanged(): void {
    const waiting = this.#changed;
    this.#changed = [];
    for (const resolve of waiting) resolve();
  }

  /** Looks for a result that did not come: servers tell of each once. */
  #listen(): void {
    const [oldest] = this.#openBatches.values();
    if (oldest === undefined || performance.now() - this.#heardAtMs < LOOK_MS / 2) return;
    storedResult(this.#options.queue, oldest)
      .then<unknown>((results) => (results === undefined ? this.#lookForWorkers() : this.#readStored()))
      // The next look is soon.
      .catch(() => {});
  }

  async #lookForWorkers(): Promise<void> {
    const { queue, onWait } = this.#options;
    if (onWait === undefined || (await hasWorkers(queue))) return;
    // One may be between two batches just now.
    if ((await askWorkers(queue)).length > 0) return;
    onWait(`no worker takes tasks of "${queue.name}"; "cellctl task work" starts one`);
  }

  /** Returns the names of their batches. */
  async #readStored(): Promise<ReadonlySet<string>> {
    const keys = new Set<string>();
    for await (const { key, results } of storedResults(this.#options.queue, this.#options.id)) {
      keys.add(renderBatchKey(key));
      this.#hear(key, results);
    }
    return keys;
  }
}

function bytesOf(outcome: Outcome): number {
  return 'output' in outcome ? valueBytes(outcome.output) : 0;
}
