import { setTimeout as wait } from 'node:timers/promises';
import {
  DiscardPolicy,
  type JetStreamClient,
  type JetStreamManager,
  jetstream,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
} from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { checkQueueName } from '../define-task.ts';
import { TaskError } from '../task-error.ts';
import { isApiError } from './api-error.ts';
import { CallerRoom } from './caller-room.ts';
import type { QueueConnection } from './connect-queue.ts';
import { LargeValues } from './large-values.ts';
import { Limits } from './limits.ts';
import { makeConsumers } from './make-consumers.ts';
import { type QueueNames, queueNames } from './names.ts';
import { patiently } from './patiently.ts';
import { ServerTime } from './server-time.ts';

/** A queue at the servers: one for each name of a task. */
export interface Queue {
  readonly name: string;
  readonly names: QueueNames;
  readonly server: QueueConnection;
  readonly connection: NatsConnection;
  readonly jetstream: JetStreamClient;
  readonly manager: JetStreamManager;
  /** What a message may hold besides its subject and headers. */
  readonly payloadBytesMax: number;
  readonly callerRoom: CallerRoom;
  /** Of what is too large for a message. */
  readonly large: LargeValues;
  readonly time: ServerTime;
  /** As they were when it was opened: see `followLimits`. */
  readonly limits: Limits;
  /** Of all calls from here, tasks that are sent and not done: see `laneFor`. */
  readonly underWay: { tasks: number };
}

/** Of tasks that wait, beyond which callers wait, and of results, of which the oldest go first. */
const BYTES_MAX = [2 ** 30, 2 ** 28, 2 ** 26, 2 ** 24];
/** Servers set it aside for each stream: one that took all that is left would leave no other queue any. */
const ROOM_SHARE = 8;
const SPREAD_MS = 1_500;
const RESULTS_AGE_MS_MAX = 86_400_000;
/** Each message takes some 300 bytes of a server's memory, however small it is. */
const MESSAGES_MAX = 500_000;
const FAILED_AGE_MS_MAX = 30 * 86_400_000;
const REPLICAS = 3;
const PAYLOAD_BYTES_DEFAULT = 2 ** 20;
const HEADER_BYTES_MAX = 4_096;
/** Asked of a server that has just ended, a question has no answer, and is asked again. */
const REQUEST_MS_MAX = 5_000;
const NS_PER_MS = 1_000_000;

/** Of a stream, and of a consumer. */
export const NOT_FOUND = [10_059, 10_014];
const NO_JETSTREAM = [10_039, 10_076];
/** Made by somebody else in the meantime, of another size. */
const EXISTS = [10_058];
/** Of one server, of an account, and of a cluster. */
export const NO_ROOM = [10_047, 10_002, 10_005];

/** With `ifMissing` "refuse" a mistyped name is told, and makes no queue. */
export async function openQueue(
  server: QueueConnection,
  name: string,
  ifMissing: 'make' | 'refuse' = 'make',
): Promise<Queue> {
  checkQueueName(name);
  const names = queueNames(name);
  const { nats } = server;
  const options = { timeout: REQUEST_MS_MAX };
  try {
    const manager = await jetstreamManager(nats, { ...options, checkAPI: false });
    await patiently(() => manager.getAccountInfo());
    if (ifMissing === 'refuse') await patiently(() => manager.streams.info(names.taskStream));
    await patiently(() => makeWhatIsMissing(manager, names, nats.info?.cluster !== undefined));
    const payloadBytesMax = (nats.info?.max_payload ?? PAYLOAD_BYTES_DEFAULT) - HEADER_BYTES_MAX;
    const callerRoom = new CallerRoom(async () => {
      const { config, state } = await manager.streams.info(names.taskStream);
      // Many small ones fill it as well.
      const bytes = Math.max(state.bytes, (state.messages * config.max_bytes) / MESSAGES_MAX);
      return { bytes, bytesMax: config.max_bytes };
    });
    const client = jetstream(nats, options);
    const large = new LargeValues({
      manager,
      jetstream: client,
      names,
      payloadBytesMax,
      addStream: (config) =>
        addStream(manager, config).catch((error: unknown) => {
          throw queueError(name, error);
        }),
    });
    const time = new ServerTime(manager, names.taskStream);
    const limits = new Limits((await patiently(() => manager.streams.info(names.taskStream))).config.metadata);
    const shared = { payloadBytesMax, callerRoom, large, time, limits, underWay: { tasks: 0 } };
    return { name, names, server, connection: nats, manager, jetstream: client, ...shared };
  } catch (error) {
    if (ifMissing === 'refuse' && isApiError(error, NOT_FOUND)) {
      const todo = '"cellctl task list" shows all, and the first task or worker makes one';
      throw new TaskError('CELL_E_NOT_FOUND', `There is no queue "${name}": ${todo}`, { cause: error });
    }
    throw queueError(name, error);
  }
}

/** Made once, and never changed here: others may have set them as they need them. */
async function makeWhatIsMissing(manager: JetStreamManager, names: QueueNames, isCluster: boolean): Promise<void> {
  const common = { storage: StorageType.File, num_replicas: isCluster ? REPLICAS : 1, allow_direct: true };
  await addStream(manager, {
    ...common,
    name: names.taskStream,
    subjects: [names.tasks],
    retention: RetentionPolicy.Workqueue,
    // A batch that is sent again while it is there is refused, also after the server was started anew.
    discard: DiscardPolicy.New,
    max_msgs_per_subject: 1,
    discard_new_per_subject: true,
  });
  await addStream(manager, {
    ...common,
    name: names.resultStream,
    subjects: [`${names.result}.>`],
    retention: RetentionPolicy.Limits,
    max_age: RESULTS_AGE_MS_MAX * NS_PER_MS,
    max_msgs: MESSAGES_MAX,
    discard: DiscardPolicy.Old,
    // Callers hear of results by it once they are stored, without a consumer for each.
    republish: { src: `${names.result}.>`, dest: `${names.done}.>` },
  });
  await addStream(manager, {
    ...common,
    name: names.failedStream,
    subjects: [`${names.failed}.>`],
    retention: RetentionPolicy.Limits,
    max_age: FAILED_AGE_MS_MAX * NS_PER_MS,
    max_msgs: MESSAGES_MAX,
    max_msgs_per_subject: 1,
    discard: DiscardPolicy.Old,
  });
  await makeConsumers(manager, names);
}

async function addStream(manager: JetStreamManager, config: Partial<StreamConfig> & { name: string }): Promise<void> {
  try {
    await manager.streams.info(config.name);
  } catch (error) {
    if (!isApiError(error, NOT_FOUND)) throw error;
    await addWithRoom(manager, config, BYTES_MAX);
  }
}

async function addWithRoom(
  manager: JetStreamManager,
  config: Partial<StreamConfig> & { name: string },
  [max_bytes = 0, ...smaller]: readonly number[],
): Promise<void> {
  try {
    await manager.streams.add({ ...config, max_bytes: max_bytes * ROOM_SHARE });
  } catch (error) {
    if (isApiError(error, EXISTS)) return;
    if (!isApiError(error, NO_ROOM) || smaller.length === 0) throw error;
    await addWithRoom(manager, config, smaller);
    return;
  }
  // Servers of a cluster may not know it yet that answer for the one that made it.
  await patiently(() => manager.streams.update(config.name, { max_bytes }), NOT_FOUND);
  // Until all members know what was given back, the next stream would find none, where there is little.
  if (config.num_replicas !== 1 && max_bytes !== BYTES_MAX[0]) await wait(SPREAD_MS);
}

/** What people can do about it. */
export function queueError(name: string, error: unknown): Error {
  if (error instanceof TaskError || !(error instanceof Error)) return error as Error;
  if (error.name === 'JetStreamNotEnabled' || isApiError(error, NO_JETSTREAM)) {
    const todo = 'start it with "jetstream { store_dir: … }" in its configuration, or with "-js"';
    return new TaskError('CELL_E_UNSUPPORTED', `The NATS server has no JetStream, which keeps tasks; ${todo}`, {
      cause: error,
    });
  }
  if (isApiError(error, NO_ROOM)) {
    const todo =
      '"cellctl task remove" deletes one that nobody needs, or raise "max_file_store" in their configuration';
    return new TaskError('CELL_E_DISK_FULL', `The NATS servers have no room for the queue "${name}"; ${todo}`, {
      cause: error,
    });
  }
  return new TaskError('CELL_E_UNREACHABLE', `Cannot open the queue "${name}": ${error.message}`, { cause: error });
}
