/** Does the tasks of one queue. */
import { setTimeout as wait } from 'node:timers/promises';
import { fromBinary } from '@bufbuild/protobuf';
import { backoffMs } from '@cell/base';
import { type TaskBatch, TaskBatchSchema } from '@cell/proto';
import type { AnyTask } from '../define-task.ts';
import { parseQueuedKey } from '../queue/lanes.ts';
import type { Queue } from '../queue/open-queue.ts';
import { storedResult } from '../queue/stored-results.ts';
import { sweepInputs } from '../queue/sweep-inputs.ts';
import type { SendOptions } from '../queue/until-stored.ts';
import { parseReference, type ValueReference } from '../queue/value-reference.ts';
import { type Bringer, bringHeld } from './bring-held.ts';
import { finishBatch, settle } from './finish-batch.ts';
import { FELL_SILENT, HeldBatch } from './held-batch.ts';
import { type Puller, pullBatches } from './pull-batches.ts';
import type { Delivery } from './pull-channel.ts';
import type { SignsOfLife } from './signs-of-life.ts';
import { type Rest, TaskPlaces } from './task-places.ts';
import { type Teller, tellOfWork } from './tell-of-work.ts';
import { WorkMeter } from './work-meter.ts';

export interface QueueWorkerOptions {
  readonly queue: Queue;
  readonly definition: AnyTask;
  readonly signs: SignsOfLife;
  readonly concurrency: number;
  readonly name: string;
  /** Told for people: what a worker can't do anything about. */
  readonly onProblem: (text: string) => void;
}

const RETRY = { minMs: 1_000, maxMs: 300_000, random: Math.random };
/** Beyond what a task may take, for a process that is busy with others. */
const TIMEOUT_GRACE_MS = 10_000;
/** Batches whose results wait for the disks of the servers. */
const UNSTORED_MAX = 32;
const PUT_OFF_MS = 5_000;
const STOP_CHECK_MS = 20;
/** Without any task done, while others wait here. */
const STUCK_MS = 500;
/** Room that crashes took is needed again, but not at once. */
const SWEEP_MS = 3_600_000;

export class QueueWorker {
  readonly #options: QueueWorkerOptions;
  readonly #places: TaskPlaces;
  readonly #puller: Puller;
  readonly #bringer: Bringer;
  readonly #meter: WorkMeter;
  readonly #teller: Teller;
  readonly #sweeper: NodeJS.Timeout;
  readonly #clearer: NodeJS.Timeout;
  readonly #sending = new AbortController();
  /** Batches with tasks under way, or whose results are on their way; and what ends the signs of life for each. */
  readonly #held = new Map<HeldBatch, () => void>();
  /** Why results could not be stored, the last time. */
  #waitsFor = '';
  #isStopping = false;
  #isAbandoned = false;

  constructor(options: QueueWorkerOptions) {
    const { queue, definition, concurrency, name, onProblem } = options;
    this.#options = options;
    const sendOptions = () => this.#sendOptions;
    this.#meter = new WorkMeter(concurrency);
    this.#places = new TaskPlaces(definition, {
      concurrency,
      worker: name,
      onFailure: (batch, index, reason) => this.#failed(batch, index, reason),
      onDone: (batch) => this.#end(batch, () => this.#store(batch)),
      onNews: () => this.#teller.onNews(),
      loadInput: (batch, index) => this.#loadInput(batch, index),
      storeOutput(batch, index, output) {
        const owner = { call: batch.key.call, place: batch.placeOf(index) };
        return queue.large.store('result', owner, output, sendOptions());
      },
    });
    this.#teller = tellOfWork(queue, this.#places, { worker: name, concurrency });
    const sweep = () => void sweepInputs(queue).catch(() => {});
    this.#sweeper = setInterval(sweep, SWEEP_MS);
    sweep();
    this.#clearer = setInterval(() => this.#clear(), STUCK_MS / 2);
    this.#bringer = bringHeld(queue, sendOptions);
    this.#puller = pullBatches(queue, {
      wanted: () => (this.#held.size >= concurrency + UNSTORED_MAX ? 0 : this.#meter.wanted(this.#places)),
      onDelivery: (delivery) => this.#take(delivery),
      onProblem: (reason) => onProblem(`The queue "${queue.name}" gives no tasks: ${reason}`),
    });
  }

  /** Resolves when this worker has nothing any more: what is under way has `graceMs` to end, the rest goes to others. */
  async stop(graceMs: number): Promise<void> {
    this.#isStopping = true;
    this.#puller.stop();
    this.#bringer.stop();
    clearInterval(this.#sweeper);
    clearInterval(this.#clearer);
    this.#handBackAll(this.#places.takeWaiting());
    await this.#wait(graceMs);
    this.#isAbandoned = true;
    this.#places.abandon(new Error('Its worker had to end'));
    await this.#wait(TIMEOUT_GRACE_MS);
    this.#places.stop();
    this.#teller.stop();
    this.#sending.abort(new Error('The worker ended'));
  }

  async #wait(durationMs: number): Promise<void> {
    const end = performance.now() + durationMs;
    while (this.#held.size > 0 && performance.now() < end) await wait(STOP_CHECK_MS);
  }

  #take(delivery: Delivery): void {
    const { queue, definition, concurrency, signs, onProblem } = this.#options;
    let batch: TaskBatch;
    try {
      batch = fromBinary(TaskBatchSchema, delivery.data);
    } catch {
      onProblem(
        `The queue "${queue.name}" has a message that holds no tasks, at "${delivery.subject}"; it is taken out`,
      );
      queue.connection.publish(delivery.reply, '+TERM');
      return;
    }
    const bytesMax = queue.payloadBytesMax / 2;
    const held = new HeldBatch(parseQueuedKey(delivery.subject), delivery, batch, bytesMax, () => queue.time.nowMs());
    held.isSerial = queue.limits.at(held.key.lane) !== undefined;
    const turns = held.isSerial ? held.left : Math.ceil(held.left / concurrency);
    this.#held.set(held, signs.begin(delivery.reply, turns * definition.timeoutMs + TIMEOUT_GRACE_MS));
    if (delivery.deliveries > 1) this.#end(held, () => this.#takeOver(held));
    else if (!held.isSerial && queue.limits.laneOf(held.namespace) !== undefined) this.#move(held);
    else if (this.#isStopping || this.#meter.isFull(this.#places)) this.#handBack(held, [...held.inputs.keys()]);
    else if (this.#meetsSuspect(held)) this.#putOff(held);
    else this.#places.add(held);
  }

  /** Tasks that were lost with the same worker come back together. So that one does not end the others too, last tries are apart. */
  #meetsSuspect(batch: HeldBatch): boolean {
    if (!batch.isSuspect) return false;
    const isLastTry = (each: HeldBatch) => each.failuresBefore + 1 >= this.#options.definition.attempts;
    const others = this.#held.keys().filter((each) => each !== batch && each.isSuspect && each.left > 0);
    return others.some((each) => isLastTry(each) || isLastTry(batch));
  }

  #putOff(batch: HeldBatch): void {
    batch.handOn([...batch.inputs.keys()], batch.failuresBefore, FELL_SILENT, PUT_OFF_MS);
    this.#end(batch, () => this.#store(batch));
  }

  /** Tasks are expected to take as long as the last ones: what came after one that takes longer goes to others. */
  #clear(): void {
    const { free, waiting, lastDoneMs = 0 } = this.#places;
    if (free === 0 && waiting > 0 && performance.now() - lastDoneMs > STUCK_MS)
      this.#handBackAll(this.#places.takeWaiting());
    else this.#handBackAll(this.#places.takeSlow(STUCK_MS));
  }

  #handBackAll(rests: readonly Rest[]): void {
    for (const { batch, indexes } of rests) if (indexes.length > 0) this.#handBack(batch, indexes);
  }

  /** It was sent before its namespace had a limit. */
  #move(batch: HeldBatch): void {
    batch.handOn([...batch.inputs.keys()], batch.failuresBefore, 'Its namespace has a limit');
    this.#end(batch, () => this.#store(batch));
  }

  #handBack(batch: HeldBatch, indexes: readonly number[]): void {
    for (const part of partsOf(indexes)) batch.handOn(part, batch.failuresBefore, 'Its worker had no time for it');
    if (batch.left === 0) this.#end(batch, () => this.#store(batch));
  }

  /** Somebody had it and fell silent. */
  async #takeOver(batch: HeldBatch): Promise<void> {
    const stored = await storedResult(this.#options.queue, batch.key);
    if (stored !== undefined) {
      await settle(this.#options.queue, batch, stored, this.#sendOptions);
      return;
    }
    const count = batch.inputs.length;
    if (count === 1) this.#failed(batch, 0, FELL_SILENT);
    else {
      // One of them may end each worker that tries it. In smaller batches it takes fewer others along.
      for (const part of partsOf([...batch.inputs.keys()])) {
        batch.handOn(part, batch.failuresBefore, 'Its worker fell silent while it had it');
      }
    }
    await this.#store(batch);
  }

  async #loadInput(batch: HeldBatch, index: number): Promise<Uint8Array> {
    const reference = parseReference(batch.inputs[index] as Uint8Array) as ValueReference;
    const owner = { call: batch.key.call, place: batch.placeOf(index) };
    const input = await this.#options.queue.large.load('task', owner, reference);
    if (input !== undefined) return input;
    // It goes when its task is over, which another worker or its caller has seen to in the meantime.
    batch.isCancelled = true;
    throw new Error(`Its input of ${reference.bytes} bytes is gone`);
  }

  #failed(batch: HeldBatch, index: number, reason: string): void {
    const failures = batch.failuresBefore + 1;
    if (batch.isCancelled) batch.giveUp(index, reason);
    else if (this.#isAbandoned) batch.handOn([index], batch.failuresBefore, reason);
    else if (failures >= this.#options.definition.attempts) batch.giveUp(index, reason);
    else batch.tryAgain(index, failures, reason, backoffMs(batch.failuresBefore, RETRY));
  }

  async #store(batch: HeldBatch): Promise<void> {
    const figures = { worker: this.#options.name, ...this.#meter.measure(batch) };
    const isFirst = await finishBatch(this.#options.queue, batch, figures, this.#sendOptions);
    this.#waitsFor = '';
    if (!isFirst) {
      const { call, firstPlace } = batch.key;
      this.#options.onProblem(
        `Others were faster with "${call}/${firstPlace}" and what came with it; their results count`,
      );
    }
  }

  #end(batch: HeldBatch, work: () => Promise<void>): void {
    work()
      // The servers give it to another worker once this one has been silent for a while.
      .catch((error: unknown) => this.#options.onProblem(`Cannot store results: ${(error as Error).message}`))
      .finally(() => {
        this.#held.get(batch)?.();
        this.#held.delete(batch);
        this.#puller.look();
      });
    this.#puller.look();
  }

  get #sendOptions(): SendOptions {
    return {
      signal: this.#sending.signal,
      onWait: (reason) => {
        if (reason !== this.#waitsFor) this.#options.onProblem(`Results wait to be stored: ${reason}`);
        this.#waitsFor = reason;
      },
    };
  }
}

/** As many parts as each has tasks. */
function partsOf(indexes: readonly number[]): readonly (readonly number[])[] {
  const size = Math.floor(Math.sqrt(indexes.length));
  return Array.from({ length: Math.ceil(indexes.length / size) }, (_, part) =>
    indexes.slice(part * size, (part + 1) * size),
  );
}
