import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TaskError } from '../task-error.ts';

/** Where the queue's servers are and who asks. */
export interface QueueAddress {
  /** "nats://host:4222", several divided by commas; may hold "user:password@" or "token@". */
  readonly url: string;
  /** Files, as `nsc` and the NATS documentation write them. */
  readonly credentialsFile?: string | undefined;
  readonly caFile?: string | undefined;
  readonly certificateFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** For a fleet's own queue, as PEM: a certificate and its key, then whom to trust. */
  readonly login?: string | undefined;
  /** Whose tasks are sent, for limits. Default: "default" */
  readonly namespace?: string | undefined;
}

const URL_DEFAULT = 'nats://127.0.0.1:4222';
/** As a job calls the secret "cell:tasks". */
const CREDENTIAL = 'tasks';

/**
 * As NATS's own tools have it from the environment; without that, the login to a fleet's queue that `CELL_TASKS` names, or that
 * the job has as its secret "tasks".
 */
export function queueAddressFrom(environment: Readonly<Record<string, string | undefined>>): QueueAddress {
  // A variable that is there and empty is one that was left out.
  const given = (name: string) => environment[name] || undefined;
  const file = given('CELL_TASKS') ?? credentialIn(given('CREDENTIALS_DIRECTORY'));
  if (given('NATS_URL') === undefined && file !== undefined) return addressFromLogin(readGiven(file).toString());
  return {
    url: given('NATS_URL') ?? URL_DEFAULT,
    credentialsFile: given('NATS_CREDS'),
    caFile: given('NATS_CA'),
    certificateFile: given('NATS_CERT'),
    keyFile: given('NATS_KEY'),
  };
}

function credentialIn(folder: string | undefined): string | undefined {
  const file = folder === undefined ? undefined : join(folder, CREDENTIAL);
  return file !== undefined && existsSync(file) ? file : undefined;
}

/** Of what an address names. Throws `CELL_E_FILE`. */
export function readGiven(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new TaskError('CELL_E_FILE', `Cannot read what is needed to reach the queue: ${(error as Error).message}`);
  }
}

/** What the control plane gives to those whom it lets in: URLs in the first line, then the namespace and PEM, if any. */
export function addressFromLogin(text: string): QueueAddress {
  const end = text.indexOf('\n');
  const [, namespace] = /^namespace: (\S+)/m.exec(text) ?? [];
  return { url: text.slice(0, end), login: text.includes('-----BEGIN') ? text.slice(end + 1) : undefined, namespace };
}
