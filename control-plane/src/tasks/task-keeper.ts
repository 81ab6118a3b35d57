import type { Clock } from '@cell/base';
import type { JobSpec } from '@cell/job';
import type { Queue, QueueAddress, QueueConnection, QueueFigures } from '@cell/task';
import type { Logger } from 'pino';
import type { JobRow } from '../model/entities.ts';
import type { Consensus } from '../ports.ts';
import { type FreeWorkers, findStuck } from './stuck-workers.ts';
import { type Look, wantedCount } from './wanted-count.ts';

export interface TaskKeeperDeps {
  readonly consensus: Pick<Consensus, 'state' | 'submit' | 'leadership'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Whether there are any queues. */
  readonly hasQueues: () => boolean;
  /** A login to the fleet's own, or where the settings have them. */
  readonly address: () => string | QueueAddress;
  /** Of the fleet's own queue; 0 if it is somebody else's. */
  readonly servers: () => number;
}

const PERIOD_MS = 2_000;
const SUBMIT_MS_MAX = 5_000;
const LOOKS_MAX = 40;
/** Of which there are metrics. */
const QUEUES_MAX = 100;
/** "No connection" is no news while servers are started. */
const TELL_AFTER_MS = 30_000;
/** As queues are made; from more servers on, more of them may fail. */
const REPLICAS = 3;
const SPREAD_PERIOD_MS = 60_000;

interface Open {
  readonly connection: QueueConnection;
  readonly queues: Map<string, Queue>;
}

/** While this member leads: knows what waits in the queues of tasks, and gives jobs as many instances as they need for it. */
export class TaskKeeper {
  readonly #deps: TaskKeeperDeps;
  readonly #stopClock: () => void;
  readonly #looks = new Map<string, Look[]>();
  readonly #free: FreeWorkers = new Map();
  #open: Open | undefined;
  #isBusy = false;
  /** For which servers and queues it was done, and when it was tried. */
  #spread = { what: '', atMs: Number.NEGATIVE_INFINITY };
  #failsSinceMs: number | undefined;
  #figures: readonly QueueFigures[] = [];

  constructor(deps: TaskKeeperDeps) {
    this.#deps = deps;
    this.#stopClock = deps.clock.every(PERIOD_MS, () => void this.#round());
  }

  /** Of the queues by their names, a hundred at most; empty on members that do not lead. */
  get figures(): readonly QueueFigures[] {
    return this.#figures;
  }

  /** Since when nobody can say what waits, by the monotonic clock; undefined if somebody can, or nobody asks. */
  get failsSinceMs(): number | undefined {
    return this.#failsSinceMs;
  }

  async stop(): Promise<void> {
    this.#stopClock();
    await this.#close();
  }

  async #round(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      if (this.#deps.consensus.leadership.leading && this.#deps.hasQueues()) await this.#look();
      else await this.#rest();
    } catch (error) {
      await this.#fail(error);
    } finally {
      this.#isBusy = false;
    }
  }

  async #look(): Promise<void> {
    const { openQueue, queueFigures, queueNamesAt } = await import('@cell/task');
    this.#open ??= { connection: await this.#connect(), queues: new Map() };
    const { connection, queues } = this.#open;
    const names = (await queueNamesAt(connection)).slice(0, QUEUES_MAX);
    for (const name of queues.keys()) if (!names.includes(name)) queues.delete(name);
    this.#figures = await Promise.all(
      names.map(async (name) => {
        const queue = queues.get(name) ?? (await openQueue(connection, name, 'refuse'));
        queues.set(name, queue);
        return queueFigures(queue);
      }),
    );
    if (this.#failsSinceMs !== undefined) this.#deps.log.info('Knows again what waits in the queues of tasks');
    this.#failsSinceMs = undefined;
    await this.#spreadOver(names, connection);
    for (const job of this.#deps.consensus.state.jobs.values()) {
      const { scale } = job.spec;
      const figures = this.#figures.find(({ name }) => name === scale?.queue);
      // A queue that nobody has used yet has nothing to do.
      if (scale !== undefined && figures !== undefined && !job.stopped) await this.#keep(job, scale, figures);
    }
  }

  /** Queues that are there, and those that others make, are to outlast as many servers as there can fail. */
  async #spreadOver(names: readonly string[], connection: QueueConnection): Promise<void> {
    const { clock, log, servers } = this.#deps;
    const count = servers();
    const what = [count, ...names].join(' ');
    const nowMs = clock.monotonicMs();
    if (count <= REPLICAS || what === this.#spread.what || nowMs - this.#spread.atMs < SPREAD_PERIOD_MS) return;
    this.#spread.atMs = nowMs;
    try {
      const { spreadQueues } = await import('@cell/task');
      await spreadQueues(connection, count);
      this.#spread.what = what;
    } catch (error) {
      log.info({ err: error }, 'Could not have the queues of tasks on all servers; tries again in a minute');
    }
  }

  async #connect(): Promise<QueueConnection> {
    const { addressFromLogin, connectQueue } = await import('@cell/task');
    const address = this.#deps.address();
    return connectQueue(typeof address === 'string' ? addressFromLogin(address) : address, 'control-plane');
  }

  async #keep(job: JobRow, scale: NonNullable<JobSpec['scale']>, figures: QueueFigures): Promise<void> {
    const { consensus, clock, log } = this.#deps;
    const looks = this.#looks.get(job.name) ?? [];
    this.#looks.set(job.name, looks);
    looks.push(lookAt(figures, clock.monotonicMs(), looks.at(-1)));
    if (looks.length > LOOKS_MAX) looks.shift();
    const { count } = job.spec;
    const wanted = Math.min(scale.max, withoutBusy(wantedCount(looks, count, scale), count, job.name, figures));
    const timeMs = clock.wallMs();
    if (wanted !== count) {
      log.info(
        { job: job.name, from: count, to: wanted, waiting: figures.waiting },
        'Scales a job by what waits for it',
      );
      const change = { kind: 'change-job', timeMs, name: job.name, expectedIndex: job.modifyIndex } as const;
      const result = await consensus.submit({ ...change, change: 'scale', value: wanted }, SUBMIT_MS_MAX);
      if (!result.ok) log.info({ job: job.name, reason: result.message }, 'Could not scale a job; looks again');
      return;
    }
    const stops = findStuck(consensus.state, job.name, figures, this.#free, clock.monotonicMs());
    if (stops.length === 0) return;
    log.warn({ job: job.name, allocations: stops.map(({ id }) => id) }, 'Replaces workers that take no tasks');
    await consensus.submit({ kind: 'apply-plan', timeMs, placements: [], stops, unplaced: [] }, SUBMIT_MS_MAX);
  }

  /** Nothing is changed by what nobody knows. */
  async #fail(error: unknown): Promise<void> {
    const { clock, log } = this.#deps;
    const nowMs = clock.monotonicMs();
    const before = this.#failsSinceMs;
    this.#failsSinceMs ??= nowMs;
    this.#figures = [];
    this.#looks.clear();
    this.#free.clear();
    // The servers may be elsewhere by now.
    await this.#close();
    const wasTold = before !== undefined && nowMs - before >= TELL_AFTER_MS + PERIOD_MS;
    if (before === undefined || nowMs - before < TELL_AFTER_MS || wasTold) return;
    log.warn({ err: error }, 'Does not know what waits in the queues of tasks, and scales no job by it');
  }

  async #rest(): Promise<void> {
    this.#failsSinceMs = undefined;
    this.#figures = [];
    this.#looks.clear();
    this.#free.clear();
    await this.#close();
  }

  async #close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.connection.nats.close();
  }
}

/**
 * The last instances go first, and none that is at work: its tasks would begin anew elsewhere. One that does not answer may
 * be at work too.
 */
function withoutBusy(wanted: number, count: number, job: string, { workers }: Pick<QueueFigures, 'workers'>): number {
  const isFree = (instance: number) => {
    const own = workers.filter(({ worker }) => worker.startsWith(`${job}-${instance}@`));
    return own.length > 0 && own.every(({ running }) => running === 0);
  };
  let left = count;
  while (left > wanted && isFree(left - 1)) left -= 1;
  return Math.max(wanted, left);
}

/** More workers do nothing for what a limit holds back. */
function lookAt({ ready: waiting, running, workers }: QueueFigures, atMs: number, before: Look | undefined): Look {
  const done = workers.reduce((sum, worker) => sum + worker.done, 0);
  const places = workers.reduce((sum, worker) => sum + worker.concurrency, 0);
  const seconds = before === undefined ? 1 : Math.max(1, atMs - before.atMs) / 1_000;
  // Workers that have gone take what they had done with them.
  const donePerSecond = before === undefined ? 0 : Math.max(0, done - before.done) / seconds;
  return { atMs, waiting, running, workers: workers.length, places, done, donePerSecond };
}
