/**
 * What things are called at the NATS servers. Each queue has a stream of batches, which leave it when they are done, one
 * of results, which stay for a while, and one of tasks that were given up. What belongs together has the same key, at the
 * end of its subjects.
 */
import { TaskError } from '../task-error.ts';

export interface QueueNames {
  readonly taskStream: string;
  readonly resultStream: string;
  readonly failedStream: string;
  /** Followed by where a batch stands, and its key: see `taskSubject`. */
  readonly task: string;
  /** All of them. */
  readonly tasks: string;
  /** Followed by a key. */
  readonly result: string;
  readonly failed: string;
  /** Of values that are too large for a message, by what refers to them. */
  readonly largeStreams: { readonly task: string; readonly result: string; readonly failed: string };
  /** What their subjects begin with. */
  readonly large: string;
  /** What the server tells as soon as a result is stored. */
  readonly done: string;
  /** Followed by the id of a call: how far its tasks are. */
  readonly progress: string;
  /** Where workers are asked how they are. */
  readonly workers: string;
  /** Where it is told that a limit was changed. */
  readonly limits: string;
}

export function queueNames(queue: string): QueueNames {
  return {
    taskStream: `cell-task-${queue}`,
    resultStream: `cell-result-${queue}`,
    failedStream: `cell-failed-${queue}`,
    task: `cell.task.${queue}`,
    tasks: `cell.task.${queue}.*.*.*.*.*`,
    result: `cell.result.${queue}`,
    failed: `cell.failed.${queue}`,
    largeStreams: {
      task: `cell-large-task-${queue}`,
      result: `cell-large-result-${queue}`,
      failed: `cell-large-failed-${queue}`,
    },
    large: `cell.large.${queue}`,
    done: `cell.done.${queue}`,
    progress: `cell.progress.${queue}`,
    workers: `cell.workers.${queue}`,
    limits: `cell.limits.${queue}`,
  };
}

/** Which batch: of no two are all of these the same. */
export interface BatchKey {
  readonly call: string;
  readonly firstPlace: number;
  readonly count: number;
  /** How many batches it came out of, one after another. */
  readonly generation: number;
}

export function renderBatchKey({ call, firstPlace, count, generation }: BatchKey): string {
  return `${callToken(call)}.${firstPlace}-${count}.${generation}`;
}

const KEY = /\.([^.]+)\.(\d{1,10})-(\d{1,10})\.(\d{1,10})$/;

/** That of a subject with a key at its end. */
export function parseBatchKey(subject: string): BatchKey {
  const [, token, firstPlace, count, generation] = KEY.exec(subject) ?? [];
  if (token === undefined) throw new TaskError('CELL_E_INTERNAL', `"${subject}" names no batch of tasks`);
  const call = decodeURIComponent(token);
  return { call, firstPlace: Number(firstPlace), count: Number(count), generation: Number(generation) };
}

const CALL_BYTES_MAX = 200;

/** People choose ids of calls; in a subject some characters mean something else. */
export function callToken(call: string): string {
  const token = call.isWellFormed() ? encodeURIComponent(call).replaceAll('.', '%2E').replaceAll('*', '%2A') : '';
  if (token !== '' && token.length <= CALL_BYTES_MAX) return token;
  const rule = `An id has 1 to ${CALL_BYTES_MAX} bytes; all but letters, digits and "-_!~'()" count three times`;
  throw new TaskError('CELL_E_INVALID', `Cannot take "${call.slice(0, CALL_BYTES_MAX)}" as the id of a call. ${rule}`);
}
