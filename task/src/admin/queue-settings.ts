/** What people set for a queue: limits of namespaces, and how long results are kept. */
import { isDeepStrictEqual } from 'node:util';
import { renderSizeBytes } from '@cell/base';
import { isApiError } from '../queue/api-error.ts';
import { consumerStates } from '../queue/consumer-states.ts';
import { checkNamespace, limitEntries } from '../queue/limits.ts';
import { setOwnLane } from '../queue/make-consumers.ts';
import { NO_ROOM, NOT_FOUND, type Queue, queueError } from '../queue/open-queue.ts';
import { patiently } from '../queue/patiently.ts';
import { TaskError } from '../task-error.ts';

/** The oldest go first, when any of these is reached. */
export interface KeptResults {
  readonly ageMs: number;
  readonly bytes: number;
  /** Of batches: each takes some 300 bytes of the servers' memory. */
  readonly count: number;
}

/** Workers ask each lane by itself. */
const NAMESPACES_MAX = 20;
const TRIES_MAX = 50;
const NS_PER_MS = 1_000_000;

/** How many of its tasks are done at a time, by all workers together; undefined lifts it. What is under way goes on. */
export async function setLimit(queue: Queue, namespace: string, limit: number | undefined): Promise<void> {
  const { manager, names, name, limits, connection } = queue;
  checkNamespace(namespace);
  if (!limits.all.has(namespace) && limit === undefined) return;
  if (!limits.all.has(namespace) && limits.all.size >= NAMESPACES_MAX) {
    const todo = 'let several share one, or give some a queue of their own';
    const message = `${NAMESPACES_MAX} namespaces have had a limit in the queue "${name}", and no more can; ${todo}`;
    throw new TaskError('CELL_E_LIMIT', message);
  }
  try {
    // First the lane: nobody sends there before it is in the metadata.
    await patiently(() => setOwnLane(manager, names, namespace, limit));
    limits.learn(await patiently(() => noteLimits(queue)));
    connection.publish(names.limits);
    await connection.flush();
  } catch (error) {
    throw queueError(name, error);
  }
}

/**
 * Writes what the lanes have into the metadata, until both agree: that is written as a whole, and somebody else may be setting
 * another limit just now.
 */
async function noteLimits(queue: Queue): Promise<Record<string, string>> {
  const { manager, names } = queue;
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const { metadata = {} } = (await manager.streams.info(names.taskStream)).config;
    const wanted = { ...metadata, ...limitEntries((await consumerStates(queue)).values()) };
    if (isDeepStrictEqual(metadata, wanted)) return metadata;
    await manager.streams.update(names.taskStream, { metadata: wanted });
  }
  throw new TaskError('CELL_E_CONFLICT', `Others keep changing the limits of the queue "${queue.name}"; try again`);
}

export async function keptResults({ manager, names }: Queue): Promise<KeptResults> {
  const { config } = await patiently(() => manager.streams.info(names.resultStream));
  return { ageMs: config.max_age / NS_PER_MS, bytes: config.max_bytes, count: config.max_msgs };
}

/** Also for those that are there: what is beyond goes at once. */
export async function keepResults(queue: Queue, { ageMs, bytes, count }: KeptResults): Promise<void> {
  const { manager, names, name } = queue;
  const max_age = ageMs * NS_PER_MS;
  try {
    await patiently(() => manager.streams.update(names.resultStream, { max_age, max_bytes: bytes, max_msgs: count }));
    // Few have one for large outputs.
    await patiently(() => manager.streams.update(names.largeStreams.result, { max_age })).catch((error: unknown) => {
      if (!isApiError(error, NOT_FOUND)) throw error;
    });
  } catch (error) {
    if (!isApiError(error, NO_ROOM)) throw queueError(name, error);
    const todo = 'choose less, or raise "max_file_store" in their configuration';
    throw new TaskError(
      'CELL_E_DISK_FULL',
      `The NATS servers have no room for ${renderSizeBytes(bytes)} of results; ${todo}`,
    );
  }
}
