import type { Clock } from '@cell/base';
import { joinAddress } from '@cell/base/node';
import { type JobSpec, jobUri, type MadeSecret, TASK_QUEUE, TASKS_URI } from '@cell/job';
import { CellError } from '../../cell-error.ts';
import type { AllocationRow } from '../../model/entities.ts';
import type { Consensus, Issuer } from '../../ports.ts';
import { endpointsOf, placedInstances } from '../../state/endpoints.ts';

export interface OtherQueue {
  readonly url: string;
  readonly credentialsFile: string | undefined;
}

export interface MadeSecretsDeps {
  readonly consensus: Pick<Consensus, 'state'>;
  readonly issuer: Pick<Issuer, 'issueWithKey' | 'trust'>;
  readonly clock: Clock;
  /** Of a queue that is not the fleet's own, as the settings have it. */
  readonly otherQueue?: OtherQueue | undefined;
}

/** What runs keeps what it got at its start, so this is long; what stands in a file of a job is renewed at half of it. */
const LIFETIME_MS = 30 * 24 * 3_600_000;
/** Of instances; what is forgotten is only made anew. */
const KEPT_MAX = 10_000;
/** As the agents' name servers answer for it. */
const ZONE = 'cell.internal';

interface Kept {
  readonly text: string;
  readonly trust: string;
  readonly renewAtMs: number;
}

/** Secrets that nobody sets: the fleet makes them for those who ask. */
export class MadeSecrets {
  readonly #deps: MadeSecretsDeps;
  /** Agents ask each minute whether something is new, and then it is not. */
  readonly #kept = new Map<string, Kept>();

  constructor(deps: MadeSecretsDeps) {
    this.#deps = deps;
  }

  /** For an instance of a job. Throws `CELL_E_NOT_FOUND` for access to a queue that is not there, `CELL_E_CONFLICT` if it is stopped. */
  valueFor(name: MadeSecret, row: AllocationRow, spec: Pick<JobSpec, 'name' | 'namespace'>): Uint8Array {
    const { issuer, otherQueue } = this.#deps;
    switch (name) {
      case 'cell:authority':
        return Buffer.from(issuer.trust.join(''));
      case 'cell:certificate':
        return Buffer.from(this.#keep(`${row.id} certificate`, () => this.#certificate(row, spec.name)));
      case 'cell:tasks': {
        if (otherQueue !== undefined) return Buffer.from(otherLogin(otherQueue, spec.namespace));
        const who = `${spec.namespace}/${spec.name}/${row.instance}`;
        const login = this.#keep(`${row.id} tasks`, () => this.#taskLogin(who, LIFETIME_MS));
        return Buffer.from(this.#withServers(login, spec.namespace));
      }
    }
  }

  /** For a person or a program elsewhere. */
  taskLogin(who: string, lifetimeMs: number, namespace = ''): string {
    return this.#withServers(this.#taskLogin(who, lifetimeMs), namespace);
  }

  #certificate({ nodeId }: AllocationRow, job: string): string {
    const { consensus, issuer } = this.#deps;
    const address = consensus.state.nodes.get(nodeId)?.inventory.address ?? '';
    const hosts = [`${job}.${ZONE}`, ...(address === '' ? [] : [address])];
    const holder = { kind: 'job', id: job, uri: jobUri(job), hosts, isServer: true };
    const { chain, privateKey } = issuer.issueWithKey(holder, LIFETIME_MS);
    return `${chain}${privateKey}`;
  }

  #taskLogin(who: string, lifetimeMs: number): string {
    const { issuer } = this.#deps;
    const holder = { kind: 'tasks', id: who, uri: TASKS_URI, hosts: [], isServer: false };
    const { chain, privateKey } = issuer.issueWithKey(holder, lifetimeMs);
    // The authorities stand in the chain too, but those that were rotated in since do not.
    return [chain, privateKey, ...issuer.trust].join('');
  }

  /** Where they are, and whose tasks it sends, stands before the first certificate, where programs that read certificates pass over it. */
  #withServers(login: string, namespace: string): string {
    const { state } = this.#deps.consensus;
    const placed = placedInstances(state, TASK_QUEUE.job);
    const job = state.jobs.get(TASK_QUEUE.job);
    if (placed.length === 0 && job !== undefined) {
      const why = job.stopped ? 'is stopped' : 'has no server that could run; see "cellctl job show task-queue"';
      const message = `The fleet's queue of tasks ${why}. "cellctl task queue start" goes on with the tasks that it has`;
      throw new CellError('CELL_E_CONFLICT', message);
    }
    if (placed.length === 0) {
      const message = `The fleet has no queue of tasks; start one with "cellctl task queue start"`;
      throw new CellError('CELL_E_NOT_FOUND', message);
    }
    const servers = endpointsOf(state, TASK_QUEUE.job)
      .filter(({ port }) => port === TASK_QUEUE.port)
      .map(({ host, number }) => `tls://${joinAddress(host, number)}`);
    return [servers.join(','), ...(namespace === '' ? [] : [`namespace: ${namespace}`]), login].join('\n');
  }

  #keep(key: string, make: () => string): string {
    const { clock, issuer } = this.#deps;
    const trust = issuer.trust.join('');
    const known = this.#kept.get(key);
    if (known !== undefined && known.trust === trust && clock.wallMs() < known.renewAtMs) return known.text;
    this.#kept.delete(key);
    if (this.#kept.size >= KEPT_MAX) this.#kept.delete(this.#kept.keys().next().value ?? '');
    const text = make();
    this.#kept.set(key, { text, trust, renewAtMs: clock.wallMs() + LIFETIME_MS / 2 });
    return text;
  }
}

/** What members log in with is not for jobs. */
function otherLogin({ url, credentialsFile }: OtherQueue, namespace: string): string {
  if (credentialsFile === undefined && !url.includes('@')) return `${url}\nnamespace: ${namespace}\n`;
  const message = `The queue of tasks is not the fleet's own, and wants credentials: give the job NATS_URL and its own, not "cell:tasks"`;
  throw new CellError('CELL_E_CONFLICT', message);
}
