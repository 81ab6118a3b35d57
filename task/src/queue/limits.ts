/**
 * How many tasks of a namespace may be done at a time. One with a limit has a lane of its own, whose consumer hands out no more
 * batches than that, and workers do the tasks of such a batch one after another. The limits stand in the metadata of the queue's
 * stream; who changes one tells all who follow them.
 */
import type { ConsumerInfo, StreamConfig } from '@nats-io/jetstream';
import { TaskError } from '../task-error.ts';
import { type Lane, namespaceOf, ownLane } from './lanes.ts';

export const DEFAULT_NAMESPACE = 'default';
/** As the namespaces of jobs. */
const NAMESPACE = /^[a-z0-9][a-z0-9._-]{0,62}$/;
const KEY = 'cell.limit.';
/** Of a limit that was lifted: its lane stays, since a caller that has not heard of it yet may still send there. */
const LIFTED = 'none';

type Metadata = StreamConfig['metadata'];

export class Limits {
  /** By namespace; `Infinity` where one was lifted. */
  all: ReadonlyMap<string, number> = new Map();
  #byLane: ReadonlyMap<Lane, number> = new Map();

  constructor(metadata: Metadata) {
    this.learn(metadata);
  }

  learn(metadata: Metadata = {}): void {
    const entries = Object.entries(metadata).filter(([key]) => key.startsWith(KEY));
    const limits = entries.map(([key, value]) => [key.slice(KEY.length), Number(value) || Infinity] as const);
    this.all = new Map(limits);
    this.#byLane = new Map(limits.map(([namespace, limit]) => [ownLane(namespace), limit]));
  }

  /** Of all namespaces that have a limit, or had one. */
  get lanes(): readonly Lane[] {
    return [...this.#byLane.keys()];
  }

  /** Undefined unless it is the lane of a namespace that has one now. */
  at(lane: Lane): number | undefined {
    const limit = this.#byLane.get(lane);
    return limit === Infinity ? undefined : limit;
  }

  /** Where its tasks have to stand; undefined if it has no limit. Batches that name none are of the default one. */
  laneOf(namespace: string): Lane | undefined {
    const name = namespace || DEFAULT_NAMESPACE;
    return (this.all.get(name) ?? Infinity) === Infinity ? undefined : ownLane(name);
  }
}

/** What stands in the metadata for the lanes among these. */
export function limitEntries(consumers: Iterable<ConsumerInfo>): Record<string, string> {
  const entries: Record<string, string> = {};
  for (const { name, config } of consumers) {
    const namespace = namespaceOf(name);
    const { max_ack_pending: limit = 0 } = config;
    if (namespace !== undefined) entries[`${KEY}${namespace}`] = limit > 0 ? String(limit) : LIFTED;
  }
  return entries;
}

export function checkNamespace(namespace: string): void {
  if (typeof namespace === 'string' && NAMESPACE.test(namespace)) return;
  const rule = '1 to 63 lower-case letters, digits, ".", "_" and "-", with a letter or digit first';
  throw new TaskError('CELL_E_INVALID', `Cannot take "${namespace}" as a namespace, which has ${rule}`);
}
