import { randomBytes } from 'node:crypto';
import { fromBinary } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { Semaphore } from '@cell/base';
import { TaskResultsSchema } from '@cell/proto';
import type { Inputs, TaskDefinition } from '../define-task.ts';
import { connectQueue, type QueueConnection } from '../queue/connect-queue.ts';
import { followLimits } from '../queue/follow-limits.ts';
import { PRIORITIES, type Priority } from '../queue/lanes.ts';
import { checkNamespace } from '../queue/limits.ts';
import { openQueue, type Queue } from '../queue/open-queue.ts';
import type { QueueAddress } from '../queue/queue-address.ts';
import { parseReference } from '../queue/value-reference.ts';
import { decodeValue, encodeValue } from '../queue/values.ts';
import { TaskError, TaskFailedError } from '../task-error.ts';
import { Arrivals } from './arrivals.ts';
import { figuresOf, type TaskFigures } from './batch-size.ts';
import { type Delay, notBeforeOf } from './delay.ts';
import { beginInputs, checkInput, feedCall } from './feed-call.ts';
import type { Outcome, Progress } from './outcome.ts';
import { readLargeOutput } from './read-large-output.ts';
import { type Single, Singles } from './singles.ts';
import { TaskCall } from './task-call.ts';

const CALL_ID_BYTES = 8;
const ALONE_BYTES_MIN = 2 ** 19;
const LATER_TOGETHER = 100;

export interface CallOptions {
  /**
   * Makes the call the same one if it is made again: what is queued is not queued again, and what is done comes from what
   * is stored, by default for a day. Without it nobody can ask for the results later.
   */
  readonly id?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** For `stream`: results in the order of the inputs. */
  readonly isOrdered?: boolean | undefined;
  /** Each time that tasks can't be sent, or are not taken, with the reason: "the queue is full". */
  readonly onWait?: ((reason: string) => void) | undefined;
  /** How far tasks are, as their handlers say by `context.progress`: twice a second for each at most. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  /** Over the whole queue, whoever sends them. Default: "normal" */
  readonly priority?: Priority | undefined;
  /** Whose tasks they are, for "cellctl task limit". Default: that of the job or token, or "default" */
  readonly namespace?: string | undefined;
}

export interface SubmitOptions extends CallOptions, Delay {}

export type TaskResult<Output> =
  | { readonly place: number; readonly output: Output; readonly error?: undefined }
  | { readonly place: number; readonly output?: undefined; readonly error: TaskFailedError };

export interface SubmittedTask<Output> {
  /** "CALL/PLACE". */
  readonly id: string;
  /** Rejects with a `TaskFailedError` if the task was given up. */
  result(): Promise<Output>;
}

/** Sends tasks to workers, and waits for what they return. */
export class TaskClient {
  readonly #connection: QueueConnection;
  readonly #namespace: string | undefined;
  readonly #queues = new Map<string, Promise<Queue>>();
  readonly #singles = new Map<string, Promise<Singles>>();
  readonly #alone = new Set<Singles>();
  /** More on their way to slow disks would come too late. */
  readonly #laterOnes = new Semaphore(LATER_TOGETHER);

  private constructor(connection: QueueConnection, namespace: string | undefined) {
    this.#connection = connection;
    this.#namespace = namespace;
  }

  static async connect(address: QueueAddress): Promise<TaskClient> {
    return new TaskClient(await connectQueue(address, 'cell-tasks'), address.namespace);
  }

  /** Resolves once the task is safe: on the disks of the servers, whatever happens to this process. */
  async submit<I, O>(task: TaskDefinition<I, O>, input: I, given: SubmitOptions = {}): Promise<SubmittedTask<O>> {
    const options = this.#checked(given);
    const bytes = encodeValue(await checkInput(task, input));
    const { id, onWait, onProgress } = options;
    const notBefore = notBeforeOf(options);
    if (notBefore !== undefined) {
      const later = () => this.#submitLater(task.name, bytes, options, notBefore);
      return (await this.#laterOnes.run(later)) as SubmittedTask<O>;
    }
    const isPlain = id === undefined && onWait === undefined && onProgress === undefined;
    // Where there is no room for a large one, others go on.
    const isShared = isPlain && bytes.length < ALONE_BYTES_MIN;
    const submitted = isShared
      ? (await this.#runningCall(task.name, options)).submit(bytes)
      : this.#submitAlone(task.name, bytes, options);
    return submitted as Promise<SubmittedTask<O>>;
  }

  /** What the inputs become, in their order. Ends with the first task that was given up. */
  async *map<I, O>(task: TaskDefinition<I, O>, inputs: Inputs<I>, options: CallOptions = {}): AsyncGenerator<O, void> {
    for await (const result of this.#run(task, inputs, options, new Arrivals(true))) {
      if (result.error !== undefined) throw result.error;
      yield result.output;
    }
  }

  /** What becomes of each input, as it comes. */
  stream<I, O>(
    task: TaskDefinition<I, O>,
    inputs: Inputs<I>,
    options: CallOptions = {},
  ): AsyncGenerator<TaskResult<O>, void> {
    return this.#run(task, inputs, options, new Arrivals(options.isOrdered ?? false));
  }

  async *#run<I, O>(
    task: TaskDefinition<I, O>,
    inputs: Inputs<I>,
    options: CallOptions,
    arrivals: Arrivals,
  ): AsyncGenerator<TaskResult<O>, void> {
    const { id: givenId, signal, onWait, onProgress, priority, namespace } = this.#checked(options);
    const source = beginInputs(inputs);
    const queue = await this.#queue(task.name);
    const id = givenId ?? newCallId();
    let failure: Error | undefined;
    const fail = (error: Error) => {
      failure ??= error;
      arrivals.wake();
    };
    const call = new TaskCall({
      queue,
      id,
      onWait,
      onProgress,
      priority,
      namespace,
      onFailed: fail,
      onOutcome: (outcome) => arrivals.add(outcome),
    });
    const abort = () => fail(signal?.reason as Error);
    signal?.addEventListener('abort', abort);
    if (signal?.aborted === true) abort();
    let isFed = false;
    let isWhole = false;
    try {
      if (givenId !== undefined) await call.resume();
      call.learn(await lastFigures(queue));
      feedCall(call, task, source, () => failure !== undefined)
        .then(() => {
          isFed = true;
          arrivals.wake();
        })
        .catch(fail);
      while (failure === undefined) {
        for (const outcome of arrivals.take()) {
          yield toResult<O>(queue, id, outcome);
          call.taken(outcome);
        }
        isWhole = isFed && call.openCount === 0 && arrivals.isEmpty;
        if (isWhole) return;
        if (arrivals.isEmpty) await arrivals.changed();
      }
      throw failure;
    } finally {
      fail(new Error('Nobody reads the results any more'));
      signal?.removeEventListener('abort', abort);
      call.end();
      // Nobody can ask for the rest.
      if (!isWhole && givenId === undefined) await call.cancel().catch(() => {});
    }
  }

  /** Gives up what was not confirmed; tasks that were sent go on. */
  async close(): Promise<void> {
    for (const singles of this.#singles.values()) (await singles.catch(() => undefined))?.end();
    for (const singles of this.#alone) singles.end();
    await this.#connection.nats.close();
  }

  /** Programs without types may say anything. */
  #checked<Options extends CallOptions>(options: Options): Options {
    const { priority, namespace = this.#namespace } = options;
    checkPriority(priority);
    if (namespace !== undefined) checkNamespace(namespace);
    return { ...options, namespace };
  }

  #queue(name: string): Promise<Queue> {
    const known = this.#queues.get(name);
    if (known !== undefined) return known;
    const opening = openQueue(this.#connection, name);
    this.#queues.set(name, opening);
    opening.then(followLimits, () => this.#queues.delete(name));
    return opening;
  }

  /** One for all that is submitted without an id, so that what comes together is stored together. */
  #runningCall(name: string, { priority = 'normal', namespace }: CallOptions): Promise<Singles> {
    const key = `${priority} ${namespace} ${name}`;
    const known = this.#singles.get(key);
    if (known !== undefined) return known;
    const opening = this.#queue(name).then(async (queue) => {
      const singles = new Singles(queue, newCallId(), { priority, namespace });
      singles.call.learn(await lastFigures(queue));
      return singles;
    });
    this.#singles.set(key, opening);
    opening.catch(() => this.#singles.delete(key));
    return opening;
  }

  /** Takes no memory here until somebody asks for its result: that may be in weeks. */
  async #submitLater(
    name: string,
    input: Uint8Array,
    options: SubmitOptions,
    notBefore: (queue: Queue) => Promise<number>,
  ): Promise<Single> {
    const queue = await this.#queue(name);
    const { onWait, onProgress, priority, namespace, id = newCallId() } = options;
    const singles = new Singles(queue, id, {
      onWait,
      priority,
      namespace,
      notBefore: timestampFromMs(await notBefore(queue)),
    });
    try {
      if (options.id !== undefined) await singles.call.resume();
      const submitted = await singles.submit(input);
      return { id: submitted.id, result: () => this.#follow(new Singles(queue, id, { onWait, onProgress })) };
    } finally {
      singles.end();
    }
  }

  async #follow(singles: Singles): Promise<unknown> {
    this.#alone.add(singles);
    try {
      return await singles.follow();
    } finally {
      this.#alone.delete(singles);
      singles.end();
    }
  }

  /** As a call of its own, which ends with its one task, or with the client. */
  async #submitAlone(name: string, input: Uint8Array, options: CallOptions): Promise<Single> {
    const singles = new Singles(await this.#queue(name), options.id ?? newCallId(), options);
    this.#alone.add(singles);
    const end = () => {
      this.#alone.delete(singles);
      singles.end();
    };
    try {
      await singles.call.resume();
      return await singles.submit(input, end);
    } catch (error) {
      end();
      throw error;
    }
  }
}

/** What the last tasks of this kind took. */
async function lastFigures({ manager, names }: Queue): Promise<TaskFigures | undefined> {
  const last = await manager.direct
    .getMessage(names.resultStream, { last_by_subj: `${names.result}.>` })
    .catch(() => null);
  const figures = last === null ? undefined : fromBinary(TaskResultsSchema, last.data);
  return figures === undefined || figures.taskUs === 0 ? undefined : figuresOf(figures);
}

/** A promise only for what is stored beside the results. */
function toResult<Output>(
  queue: Queue,
  call: string,
  outcome: Outcome,
): TaskResult<Output> | Promise<TaskResult<Output>> {
  const { place } = outcome;
  if (!('output' in outcome)) return { place, error: new TaskFailedError(`${call}/${place}`, place, outcome.reason) };
  const reference = parseReference(outcome.output);
  if (reference === undefined) return { place, output: decodeValue(outcome.output) as Output };
  return readLargeOutput(queue, { call, place }, reference).then(
    (output) => ({ place, output: output as Output }),
    (error: unknown) => {
      if (error instanceof TaskFailedError) return { place, error };
      throw error;
    },
  );
}

function checkPriority(priority: Priority | undefined): void {
  if (priority === undefined || PRIORITIES.includes(priority)) return;
  throw new TaskError(
    'CELL_E_INVALID',
    `A task can't have the priority "${priority}"; choose ${PRIORITIES.join(', ')}`,
  );
}

/** Short enough to be typed. */
function newCallId(): string {
  return randomBytes(CALL_ID_BYTES).toString('hex');
}
