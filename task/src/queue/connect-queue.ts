import {
  AuthorizationError,
  connect,
  credsAuthenticator,
  type NatsConnection,
  type NodeConnectionOptions,
} from '@nats-io/transport-node';
import { TaskError } from '../task-error.ts';
import { type QueueAddress, readGiven } from './queue-address.ts';

/** A connection that died is found out within three of them. */
const PING_MS = 3_000;
const RECONNECT_MS = 250;
const CONNECT_TIMEOUT_MS = 5_000;
/** A name, or an address in numbers. */
const HOST = /^([\w.-]+|\[[\da-f:.]+\])$/i;
/** What the certificates of a fleet's own servers have in common: the name of their job. */
const FLEET_SERVER = 'task-queue.cell.internal';
/** Before, consumers skip messages: see docs/tasks.md. */
const SERVER_VERSION_MIN = [2, 10, 26] as const;

export interface QueueConnection {
  readonly nats: NatsConnection;
  /** Where and as whom; for the connection that tells that a worker is alive. */
  readonly login: NodeConnectionOptions;
  /** Calls back each time that the connection is there again after it broke; returns how to stop. */
  onReconnect(listener: () => void): () => void;
  /** Resolves once the servers could not be reached for so long; never after the connection was closed. */
  lostFor(durationMs: number): Promise<void>;
}

export async function connectQueue(address: QueueAddress, name: string): Promise<QueueConnection> {
  const login = connectionOptions(address);
  const nats = await connect({
    ...login,
    name,
    timeout: CONNECT_TIMEOUT_MS,
    pingInterval: PING_MS,
    maxPingOut: 2,
    // Otherwise each request makes two errors with their stacks in advance: a third of what it costs.
    noAsyncTraces: true,
    maxReconnectAttempts: -1,
    reconnectTimeWait: RECONNECT_MS,
    reconnectJitter: RECONNECT_MS,
    reconnectJitterTLS: RECONNECT_MS,
  }).catch((error: unknown) => {
    throw cannotConnect(address, error);
  });
  const version = nats.info?.version ?? '';
  if (isOlder(version)) {
    await nats.close();
    const wanted = SERVER_VERSION_MIN.join('.');
    throw new TaskError(
      'CELL_E_UNSUPPORTED',
      `The NATS server at "${withoutSecrets(address.url)}" has version ${version}, which loses tasks; it needs ${wanted} or later`,
    );
  }
  const listeners = new Set<() => void>();
  let lostAtMs: number | undefined;
  // One for all: each of them would last as long as the connection.
  void (async () => {
    for await (const { type } of nats.status()) {
      if (type === 'disconnect') lostAtMs ??= performance.now();
      if (type !== 'reconnect') continue;
      lostAtMs = undefined;
      for (const listener of listeners) listener();
    }
  })();
  return {
    nats,
    login,
    onReconnect(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    lostFor(durationMs) {
      return new Promise((resolve) => {
        const timer = setInterval(() => {
          if (lostAtMs !== undefined && performance.now() - lostAtMs >= durationMs) resolve();
        }, durationMs / 10);
        void nats.closed().then(() => clearInterval(timer));
      });
    },
  };
}

function connectionOptions({
  url,
  credentialsFile,
  caFile,
  certificateFile,
  keyFile,
  login: pem,
}: QueueAddress): NodeConnectionOptions {
  const servers = url.split(',').map((each) => each.trim());
  const { username, password } = parseServer(servers[0] ?? '');
  // Without a password it is a token.
  const login = password === '' ? { token: decoded(username) } : { user: decoded(username), pass: decoded(password) };
  const hasTls = caFile !== undefined || certificateFile !== undefined || /^(tls|wss):/.test(url);
  return {
    servers: servers.map((each) => parseServer(each).host),
    ...(username === '' ? {} : login),
    ...(credentialsFile === undefined ? {} : { authenticator: credsAuthenticator(readGiven(credentialsFile)) }),
    ...(hasTls ? { tls: readTls({ ca: caFile, cert: certificateFile, key: keyFile }) } : {}),
    ...(pem === undefined ? {} : { tls: tlsOfFleet(pem) }),
  };
}

/** Node would look for "localhost" in the certificate of a server that has an address in numbers. */
function tlsOfFleet(pem: string): NonNullable<NodeConnectionOptions['tls']> & { readonly servername: string } {
  const keyAt = pem.indexOf('-----BEGIN PRIVATE KEY-----');
  // Who reads a key passes over certificates, and the other way round.
  return { cert: pem.slice(0, keyAt), key: pem.slice(keyAt), ca: pem, servername: FLEET_SERVER };
}

function readTls(files: Readonly<Record<string, string | undefined>>): Record<string, string> {
  const read = Object.entries(files).map(([name, file]) =>
    file === undefined ? [] : [[name, readGiven(file).toString()]],
  );
  return Object.fromEntries(read.flat()) as Record<string, string>;
}

function parseServer(server: string): URL {
  const text = server.includes('://') ? server : `nats://${server}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && HOST.test(url.hostname)) return url;
  const rule = server.includes('@') ? ', and "@", ":", "/" and "%" of a password as "%40", "%3A", "%2F" and "%25"' : '';
  throw new TaskError(
    'CELL_E_INVALID',
    `Cannot read "${withoutSecrets(server)}" as the address of a NATS server; write "nats://HOST:4222"${rule}`,
  );
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // A "%" that means itself.
    return text;
  }
}

/** Passwords may hold any character: all up to the last "@" of an address may belong to one. */
export function withoutSecrets(url: string): string {
  return url.replaceAll(/(^|,\s*)([a-z]+:\/\/)?(?:(?!,\s*[a-z]+:\/\/).)*@/gis, '$1$2');
}

function cannotConnect(address: QueueAddress, error: unknown): TaskError {
  const url = withoutSecrets(address.url);
  if (error instanceof AuthorizationError) {
    return new TaskError(
      'CELL_E_UNAUTHENTICATED',
      `The NATS server at "${url}" wants other credentials; set NATS_CREDS, or write them into NATS_URL`,
      { cause: error },
    );
  }
  if (error instanceof TaskError) return error;
  const reason = error instanceof Error ? error.message : String(error);
  return new TaskError(
    'CELL_E_UNREACHABLE',
    `Cannot reach a NATS server at "${url}" (${reason}); start one, or say by NATS_URL where it is`,
    { cause: error },
  );
}

function isOlder(version: string): boolean {
  const parts = version.split('.').map((part) => Number.parseInt(part, 10));
  for (const [index, wanted] of SERVER_VERSION_MIN.entries()) {
    const part = parts[index] ?? 0;
    if (part !== wanted) return part < wanted;
  }
  return false;
}
