import { CellApiError, type CellClient } from '@cell/sdk';
import type { Queue, QueueAddress, QueueConnection } from '@cell/task';
import { CliError } from '../../cli-error.ts';
import type { World } from '../../world.ts';

/** Who asks for a queue. */
export interface Asker {
  readonly world: World;
  /** To the control plane, which may have a queue of its own. */
  readonly client: () => CellClient;
}

/** Where the queue is: as NATS's own tools take it. */
export const queueFlagSpecs = {
  'queue-url': {
    kind: 'text',
    value: 'URL',
    summary: "of its NATS servers (default: NATS_URL, the fleet's, or nats://127.0.0.1:4222)",
  },
} as const;

/** What most commands don't need is loaded by those that do. */
export const taskLane = () => import('@cell/task');

/** Who names none has the fleet's own, and without that the one that "cellctl dev" keeps. */
export async function queueAddress({ world, client }: Asker, url: string | undefined): Promise<QueueAddress> {
  const { queueAddressFrom, addressFromLogin } = await taskLane();
  const address = queueAddressFrom(world.environment);
  if (url !== undefined) return { ...address, url };
  if ((address.login ?? address.namespace) !== undefined || (world.environment['NATS_URL'] ?? '') !== '')
    return address;
  const login = await fleetLogin(client, world.signal);
  return login === undefined ? address : addressFromLogin(login);
}

/** Undefined if nobody is logged in, or the fleet has no queue of its own; also one of an older version has none. */
export async function fleetLogin(client: Asker['client'], signal: AbortSignal): Promise<string | undefined> {
  try {
    return (await client().identity.getTaskLogin({}, { signal })).login;
  } catch (error) {
    const hasNone = error instanceof CellApiError && ['CELL_E_NOT_FOUND', 'CELL_E_UNIMPLEMENTED'].includes(error.code);
    if (hasNone || (error instanceof CliError && error.code === 'CELL_E_NO_IDENTITY')) return undefined;
    throw error;
  }
}

export async function withConnection<T>(
  asker: Asker,
  where: string | QueueAddress | undefined,
  work: (connection: QueueConnection) => Promise<T>,
): Promise<T> {
  const { connectQueue } = await taskLane();
  const connection = await connectQueue(
    typeof where === 'object' ? where : await queueAddress(asker, where),
    'cellctl',
  );
  try {
    return await work(connection);
  } finally {
    await connection.nats.close();
  }
}

export async function withQueue<T>(
  asker: Asker,
  url: string | undefined,
  name: string,
  work: (queue: Queue) => Promise<T>,
): Promise<T> {
  const { openQueue } = await taskLane();
  return withConnection(asker, url, async (connection) => work(await openQueue(connection, name, 'refuse')));
}

/** Settings may have to be there before the first task; that a queue is made for them is said, since its name may be mistyped. */
export async function openToSet(
  connection: QueueConnection,
  name: string,
  mustBeThere: boolean,
  note: (text: string) => Promise<void>,
): Promise<Queue> {
  const { openQueue, queueNamesAt } = await taskLane();
  const isNew = !(mustBeThere || (await queueNamesAt(connection)).includes(name));
  const queue = await openQueue(connection, name, mustBeThere ? 'refuse' : 'make');
  if (isNew) await note(`Made the queue "${name}", which was not there`);
  return queue;
}
