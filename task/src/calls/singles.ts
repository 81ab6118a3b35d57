import type { Queue } from '../queue/open-queue.ts';
import { parseReference } from '../queue/value-reference.ts';
import { decodeValue } from '../queue/values.ts';
import { TaskError, TaskFailedError } from '../task-error.ts';
import type { Outcome } from './outcome.ts';
import { readLargeOutput } from './read-large-output.ts';
import { TaskCall, type TaskCallOptions } from './task-call.ts';

export interface Single {
  readonly id: string;
  result(): Promise<unknown>;
}

export type SinglesOptions = Pick<TaskCallOptions, 'onWait' | 'onProgress' | 'priority' | 'namespace' | 'notBefore'>;

/** Tasks of one call of which each is waited for by itself. */
export class Singles {
  readonly call: TaskCall;
  readonly #id: string;
  readonly #queue: Queue;
  readonly #waiting = new Map<number, PromiseWithResolvers<() => unknown>>();

  constructor(queue: Queue, id: string, options: SinglesOptions) {
    this.#id = id;
    this.#queue = queue;
    this.call = new TaskCall({
      ...options,
      queue,
      id,
      onOutcome: (outcome) => this.#settle(outcome),
      onFailed: (error) => this.#fail(error),
    });
  }

  /** `onOver`: once it is known what became of the task. */
  async submit(input: Uint8Array, onOver?: () => void): Promise<Single> {
    while (this.call.isFull) await this.call.changed();
    const place = this.call.count;
    const waiting = Promise.withResolvers<() => unknown>();
    // Whoever submits may never ask for the result.
    waiting.promise.then(onOver, onOver ?? (() => {}));
    this.#waiting.set(place, waiting);
    this.call.add(input);
    await Promise.race([this.call.confirmed(place), waiting.promise.then(() => {})]);
    return { id: `${this.#id}/${place}`, result: () => waiting.promise.then((read) => read()) };
  }

  /** Waits for one that was sent earlier, as the only one of its call. */
  async follow(): Promise<unknown> {
    const waiting = Promise.withResolvers<() => unknown>();
    waiting.promise.catch(() => {});
    this.#waiting.set(0, waiting);
    this.call.expect();
    if (!(await this.call.resume())) {
      const message = `Nothing is known of the task "${this.#id}/0" any more: its result is older than "cellctl task keep" says`;
      throw new TaskError('CELL_E_NOT_FOUND', message);
    }
    return (await waiting.promise)();
  }

  end(): void {
    this.call.end();
    this.#fail(new Error('The client was closed'));
  }

  #settle(outcome: Outcome): void {
    const waiting = this.#waiting.get(outcome.place);
    this.#waiting.delete(outcome.place);
    this.call.taken(outcome);
    if ('output' in outcome) waiting?.resolve(this.#readerOf(outcome.place, outcome.output));
    else waiting?.reject(new TaskFailedError(`${this.#id}/${outcome.place}`, outcome.place, outcome.reason));
  }

  #readerOf(place: number, output: Uint8Array): () => unknown {
    const reference = parseReference(output);
    if (reference !== undefined) return () => readLargeOutput(this.#queue, { call: this.#id, place }, reference);
    const value = decodeValue(output);
    return () => value;
  }

  #fail(error: Error): void {
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }
}
