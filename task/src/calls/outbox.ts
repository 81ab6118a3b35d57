/** Puts the inputs of a call into batches, and sends these. */
import type { Timestamp } from '@bufbuild/protobuf/wkt';
import { type Lane, laneFor, type Priority, type QueuedKey } from '../queue/lanes.ts';
import type { BatchKey } from '../queue/names.ts';
import type { Queue } from '../queue/open-queue.ts';
import { sendBatch } from '../queue/send-batch.ts';

export interface SendingOptions {
  readonly queue: Queue;
  readonly id: string;
  readonly onFailed: (error: Error) => void;
  /** Each time that sending has to wait, with the reason. */
  readonly onWait?: ((reason: string) => void) | undefined;
  /** Default: "normal" */
  readonly priority?: Priority | undefined;
  /** Default: "default" */
  readonly namespace?: string | undefined;
  /** No worker begins its tasks before, by the clocks of the servers. */
  readonly notBefore?: Timestamp | undefined;
}

/** The call that sends. */
interface Sender {
  /** How many of its batches are not done. */
  readonly openBatches: () => number;
  readonly onSent: (key: BatchKey) => void;
  /** The batch is on the disks of the servers. */
  readonly onConfirmed: () => void;
  /** A large input is stored, and takes no more memory than so many bytes. */
  readonly onStoredAside: (place: number, bytes: number) => void;
}

/** Beyond it a batch takes longer to store than the sync that it spares. */
const BATCH_BYTES_MAX = 128 * 1024;
/** While so many batches wait for the disks of the servers, the next one grows instead. */
const UNCONFIRMED_MAX = 2;
/** With more on their way to slow disks, each would come too late and be sent again, and the next ones later still. */
const SENDING_MAX = 50;
/**
 * Between two batches that are not full, while one is under way. Each costs all together as much as a hundred small tasks: sent
 * as often as they could be, they would take all processor time at half of the highest rate.
 */
const GATHER_MS = 5;

export class Outbox {
  readonly #options: SendingOptions;
  readonly #sender: Sender;
  readonly #sending = new AbortController();
  readonly #unconfirmed = new Set<BatchKey>();
  readonly #awaited = new Map<number, () => void>();
  #inputs: Uint8Array[] = [];
  #firstPlace = 0;
  #bytes = 0;
  #flushedAtMs = 0;
  #isFlushDue = false;
  #gathering: NodeJS.Timeout | undefined;
  /** Whether any input was stored beside its batch. */
  hasLarge = false;

  constructor(options: SendingOptions, sender: Sender) {
    this.#options = options;
    this.#sender = sender;
  }

  get isFull(): boolean {
    return this.#unconfirmed.size >= SENDING_MAX;
  }

  /** Of its namespace, if that has a limit. */
  get ownLane(): Lane | undefined {
    return this.#options.queue.limits.laneOf(this.#options.namespace ?? '');
  }

  /** `place` follows the one before, unless `flush` was called in between; `tasksMax`: of a batch. */
  add(place: number, input: Uint8Array, tasksMax: number): void {
    const bytesMax = this.#options.queue.payloadBytesMax;
    if (this.#bytes + input.length > Math.min(BATCH_BYTES_MAX, bytesMax)) this.flush();
    if (this.#inputs.length === 0) this.#firstPlace = place;
    this.#inputs.push(input);
    this.#bytes += input.length;
    if (input.length > bytesMax || this.#inputs.length >= tasksMax) this.flush();
    else this.planFlush();
  }

  /** Resolves once the task at this place is on the disks of the servers. */
  confirmed(place: number): Promise<void> {
    const isSent = this.#inputs.length === 0 || place < this.#firstPlace;
    if (isSent && !this.#unconfirmed.values().some((key) => isIn(key, place))) return Promise.resolve();
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#awaited.set(place, resolve);
    return promise;
  }

  /** Forgets what was not sent. */
  end(): void {
    this.#sending.abort(new Error('The call ended'));
  }

  flush(): void {
    const { queue, id, priority = 'normal', notBefore, onFailed } = this.#options;
    const inputs = this.#inputs;
    const bytes = this.#bytes;
    if (inputs.length === 0 || this.#sending.signal.aborted) return;
    this.#inputs = [];
    this.#bytes = 0;
    this.#flushedAtMs = performance.now();
    const when = notBefore === undefined ? ('now' as const) : ('later' as const);
    const lane = this.ownLane ?? laneFor(priority, queue.underWay.tasks - inputs.length);
    const key = { call: id, firstPlace: this.#firstPlace, count: inputs.length, generation: 0, when, lane };
    this.#sender.onSent(key);
    this.#unconfirmed.add(key);
    const sent =
      bytes > queue.payloadBytesMax ? this.#sendLarge(key, inputs[0] as Uint8Array) : this.#send(key, inputs, bytes);
    sent
      .then(() => {
        this.#unconfirmed.delete(key);
        this.#tellConfirmed(key);
        this.planFlush();
        this.#sender.onConfirmed();
      })
      .catch((error: unknown) => {
        if (!this.#sending.signal.aborted) onFailed(error as Error);
      });
  }

  /** At once while nothing is under way, and after a pause. */
  planFlush(): void {
    if (this.#inputs.length === 0 || this.#isFlushDue || this.#unconfirmed.size >= UNCONFIRMED_MAX) return;
    const isIdle = this.#sender.openBatches() === 0;
    if (this.#gathering !== undefined && !isIdle) return;
    const leftMs = isIdle ? 0 : this.#flushedAtMs + GATHER_MS - performance.now();
    const flush = () => {
      this.#isFlushDue = false;
      this.#gathering = undefined;
      if (this.#unconfirmed.size < UNCONFIRMED_MAX) this.flush();
    };
    clearTimeout(this.#gathering);
    this.#isFlushDue = leftMs <= 0;
    // What is added in the same turn goes along.
    if (this.#isFlushDue) setImmediate(flush);
    else this.#gathering = setTimeout(flush, leftMs);
  }

  #send(key: QueuedKey, inputs: Uint8Array[], bytes: number): Promise<void> {
    const { queue, notBefore, namespace = '', onWait } = this.#options;
    const batch = { firstPlace: key.firstPlace, inputs, notBefore, namespace, largeOutputs: true };
    const options = { signal: this.#sending.signal, onWait };
    return queue.callerRoom.send(bytes, options, () => sendBatch(queue, key, batch, options));
  }

  /** The input comes first: a task that is queued can be done. */
  async #sendLarge(key: QueuedKey, input: Uint8Array): Promise<void> {
    const { queue, onWait } = this.#options;
    this.hasLarge = true;
    const owner = { call: key.call, place: key.firstPlace };
    const reference = await queue.large.store('task', owner, input, { signal: this.#sending.signal, onWait });
    await this.#send(key, [reference], reference.length);
    this.#sender.onStoredAside(key.firstPlace, reference.length);
  }

  #tellConfirmed({ firstPlace, count }: BatchKey): void {
    if (this.#awaited.size === 0) return;
    for (let place = firstPlace; place < firstPlace + count; place += 1) {
      this.#awaited.get(place)?.();
      this.#awaited.delete(place);
    }
  }
}

export function isIn({ firstPlace, count }: BatchKey, place: number): boolean {
  return place >= firstPlace && place < firstPlace + count;
}
