/**
 * The task lane beside JetStream used plainly, on the same servers: 100 workers in two processes hash 256 bytes, and the
 * caller checks each result. Servers sync to their disks before they acknowledge.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { measureTasks, TaskClient } from '@cell/task';
import { natsServerFile, startNatsServer } from '@cell/task/testing';
import type { BenchOutput } from '../bench.ts';
import { percentile, rounded } from '../statistics.ts';
import { benchPeerQueues } from './peer-queues.ts';
import { openPlainQueue, PLAIN_QUEUE } from './plain-jetstream.ts';

interface Sizes {
  readonly replicas: readonly number[];
  readonly workers: number;
  readonly inputBytes: number;
  /** Of each round. */
  readonly tasks: number;
  readonly rounds: number;
  /** One after the other. */
  readonly singles: number;
  readonly plainTasks: number;
  readonly plainInFlight: number;
  /** The folder of their scripts. */
  readonly peers?: string | undefined;
}

const SIZES: Sizes = {
  replicas: [1, 3],
  workers: 100,
  inputBytes: 256,
  tasks: 500_000,
  rounds: 3,
  singles: 2_000,
  plainTasks: 20_000,
  plainInFlight: 1_000,
  peers: process.env['PEERS'],
};

const PROCESSES = 2;
const QUEUE = 'bench';
/** Of the highest rate: a load that people would plan with. */
const HALF = 0.5;
const HALF_SECONDS = 5;
/** Never reached, unless the queue stands still. */
const PACED_MAX = 40_000;

export async function benchTasks(output: BenchOutput, sizes: Sizes = SIZES): Promise<void> {
  if (natsServerFile === undefined) {
    output.progress('tasks: left out, since there is no NATS server: scripts/fetch-nats-server gets one');
    return;
  }
  for (const replicas of sizes.replicas) await benchReplicas(output, sizes, replicas);
  if (sizes.peers !== undefined) await benchPeerQueues(output, sizes.peers);
}

async function benchReplicas(output: BenchOutput, sizes: Sizes, replicas: number): Promise<void> {
  const { workers, inputBytes, tasks, rounds, singles, plainTasks, plainInFlight } = sizes;
  const server = await startNatsServer(replicas);
  const name = (what: string) => `tasks.replicas${replicas}.${what}`;
  const config = { replicas, workers, inputBytes };
  try {
    const client = await TaskClient.connect({ url: server.url });
    const run = { client, queue: QUEUE, inputBytes };
    const processes = await startWorkers('cell', server.url, QUEUE, workers);
    await measureTasks({ ...run, tasks: Math.ceil(tasks / 10), inFlightMax: Number.POSITIVE_INFINITY });

    const all: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const { seconds, wrong } = await measureTasks({ ...run, tasks, inFlightMax: Number.POSITIVE_INFINITY });
      if (wrong > 0) throw new Error(`${wrong} results were wrong`);
      all.push(Math.round(tasks / seconds));
      output.progress(`${name('')} ${all.at(-1)} tasks a second`);
    }
    const perSecond = percentile(all, HALF);
    output.measured({
      name: name('per_second'),
      value: perSecond,
      unit: '1/s',
      config: { ...config, tasks, all },
    });

    const pace = Math.round(perSecond * HALF);
    const half = await measureTasks({ ...run, tasks: pace * HALF_SECONDS, inFlightMax: PACED_MAX, perSecond: pace });
    const halfConfig = { ...config, perSecond: pace };
    output.measured({ name: name('half.p50_ms'), value: at(half.latenciesMs, 0.5), unit: 'ms', config: halfConfig });
    output.measured({ name: name('half.p99_ms'), value: at(half.latenciesMs, 0.99), unit: 'ms', config: halfConfig });

    const one = await measureTasks({ ...run, tasks: singles, inFlightMax: 1 });
    output.measured({ name: name('inflight1.p50_ms'), value: at(one.latenciesMs, 0.5), unit: 'ms', config });
    await client.close();
    await endWorkers(processes);

    const plain = await openPlainQueue(server.url, replicas);
    const plainProcesses = await startWorkers('plain', server.url, PLAIN_QUEUE, workers);
    await plain.measure(Math.ceil(plainTasks / 10), plainInFlight, inputBytes);
    const many = await plain.measure(plainTasks, plainInFlight, inputBytes);
    const plainPerSecond = Math.round(plainTasks / many.seconds);
    const plainConfig = { ...config, tasks: plainTasks, inFlight: plainInFlight };
    output.measured({ name: name('plain.per_second'), value: plainPerSecond, unit: '1/s', config: plainConfig });
    const single = await plain.measure(singles, 1, inputBytes);
    output.measured({ name: name('plain.inflight1.p50_ms'), value: at(single.latenciesMs, 0.5), unit: 'ms', config });
    await endWorkers(plainProcesses);
    const storing = await startWorkers('storing', server.url, PLAIN_QUEUE, workers);
    const stored = at((await plain.measure(singles, 1, inputBytes)).latenciesMs, 0.5);
    output.measured({ name: name('plain_stored.inflight1.p50_ms'), value: stored, unit: 'ms', config });
    await plain.close();
    await endWorkers(storing);
  } finally {
    await server.end();
  }
}

const at = (latenciesMs: Float64Array, share: number) => rounded(percentile(latenciesMs, share));

export async function startWorkers(
  kind: string,
  url: string,
  queue: string,
  count: number,
): Promise<readonly ChildProcess[]> {
  const words = [kind, url, queue, String(Math.ceil(count / PROCESSES))];
  const children = Array.from({ length: PROCESSES }, () => fork(join(import.meta.dirname, 'worker-main.ts'), words));
  await Promise.all(children.map((child) => once(child, 'message')));
  return children;
}

export async function endWorkers(children: readonly ChildProcess[]): Promise<void> {
  await Promise.all(
    children.map(async (child) => {
      const ended = once(child, 'exit');
      child.kill('SIGKILL');
      await ended;
    }),
  );
}
