import { create } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import {
  type TaskBatch,
  type TaskFailure,
  TaskFailureSchema,
  type TaskRemainder,
  TaskRemainderSchema,
} from '@cell/proto';
import type { QueuedKey } from '../queue/lanes.ts';
import { VALUE_BYTES_MAX } from '../queue/large-values.ts';
import type { Delivery } from './pull-channel.ts';

export const NOTHING = new Uint8Array(0);
export const FELL_SILENT = 'Its worker fell silent while it worked on it';
const OUTPUT_REST_BYTES = 16;
const REASON_LENGTH_MAX = 1_000;
/** In a message a character takes up to 3, and there is a little around each reason. */
const REASON_BYTES_EACH = 4;

/** Tasks that this worker has, and what became of them. */
export class HeldBatch {
  readonly key: QueuedKey;
  readonly delivery: Delivery;
  readonly inputs: readonly Uint8Array[];
  readonly firstPlace: number;
  readonly places: readonly number[];
  readonly failuresBefore: number;
  readonly outputs: Uint8Array[];
  readonly failures: TaskFailure[] = [];
  readonly remainders: TaskRemainder[] = [];
  /** The next one to begin. */
  next = 0;
  left: number;
  /** Of all tasks that are done, milliseconds. */
  takenMs = 0;
  /** Of tasks that were begun here. */
  begun = 0;
  /** Whether outputs may be stored beside the results. */
  readonly largeOutputs: boolean;
  /** Nobody needs to see its failures among those that can be sent again. */
  isCancelled = false;
  readonly namespace: string;
  /** It may be what ended the last worker that had it. */
  readonly isSuspect: boolean;
  /** Its tasks are done one after another, since it takes one place of a limit. */
  isSerial = false;
  readonly #bytesMax: number;
  #bytes = 0;

  readonly #nowMs: () => number;

  /** `bytesMax`: of all outputs together, which go into one message; `nowMs`: by the clocks of the servers. */
  constructor(key: QueuedKey, delivery: Delivery, batch: TaskBatch, bytesMax: number, nowMs: () => number = Date.now) {
    this.#bytesMax = bytesMax;
    this.#nowMs = nowMs;
    this.key = key;
    this.delivery = delivery;
    this.inputs = batch.inputs;
    this.firstPlace = batch.firstPlace;
    this.places = batch.places;
    this.failuresBefore = batch.failures;
    this.largeOutputs = batch.largeOutputs;
    this.isSuspect = batch.suspect;
    this.namespace = batch.namespace;
    this.outputs = batch.inputs.map(() => NOTHING);
    this.left = batch.inputs.length;
  }

  placeOf(index: number): number {
    return this.places[index] ?? this.firstPlace + index;
  }

  /** Whether it has to be stored beside the results, and may be. */
  isLarge(output: Uint8Array): boolean {
    return this.largeOutputs && output.length + OUTPUT_REST_BYTES > this.#bytesMax && output.length <= VALUE_BYTES_MAX;
  }

  finish(index: number, output: Uint8Array): void {
    // Besides itself, each has its length and a place in the message.
    const bytes = output.length + OUTPUT_REST_BYTES;
    if (bytes > this.#bytesMax) {
      const bytesMax = this.largeOutputs ? VALUE_BYTES_MAX : this.#bytesMax - OUTPUT_REST_BYTES;
      this.giveUp(index, `Its output has ${output.length} bytes, and ${bytesMax} are allowed`);
    } else if (this.#bytes + bytes > this.#bytesMax) {
      this.handOn([index], this.failuresBefore, 'The outputs of its batch were too large for one message');
    } else {
      this.#bytes += bytes;
      this.outputs[index] = output;
      this.left -= 1;
    }
  }

  giveUp(index: number, error: string): void {
    this.failures.push(create(TaskFailureSchema, { index, error: this.#cut(error) }));
    this.left -= 1;
  }

  /** After a failure; those that failed for the same reason go together. */
  tryAgain(index: number, failures: number, error: string, delayMs: number): void {
    const reason = this.#cut(error);
    const same = this.remainders.find((each) => each.reason === reason && each.failures === failures);
    if (same === undefined) this.handOn([index], failures, reason, delayMs);
    else {
      same.indexes.push(index);
      this.left -= 1;
    }
  }

  /** Each task may have one, and all have to go into the message as well. */
  #cut(reason: string): string {
    const each = Math.floor(this.#bytesMax / this.inputs.length / REASON_BYTES_EACH);
    return reason.slice(0, Math.min(REASON_LENGTH_MAX, each));
  }

  /** Tasks that others are to do, or this one later. */
  handOn(indexes: readonly number[], failures: number, reason: string, delayMs = 0): void {
    const later = delayMs > 0 ? { notBefore: timestampFromMs(Math.ceil(this.#nowMs() + delayMs)) } : {};
    this.remainders.push(create(TaskRemainderSchema, { indexes: [...indexes], failures, reason, ...later }));
    this.left -= indexes.length;
  }
}
