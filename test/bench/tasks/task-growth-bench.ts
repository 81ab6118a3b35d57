/** What a task costs, however many there are, and how it goes on with more queues: by processor time, all processes together. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { benchTask, connectQueue, defineTask, measureTasks, openQueue, setLimit, TaskClient } from '@cell/task';
import { natsServerFile, startNatsServer } from '@cell/task/testing';
import type { BenchOutput, Unit } from '../bench.ts';
import { cpuSeconds, residentMb } from '../process-usage.ts';
import { percentile, rounded } from '../statistics.ts';
import { endWorkers, startWorkers } from './tasks-bench.ts';

interface Sizes {
  readonly workers: number;
  readonly inputBytes: number;
  /** Tasks of one call. */
  readonly counts: readonly number[];
  /** Queues at a time, each with so many tasks. */
  readonly shards: readonly number[];
  readonly shardTasks: number;
  /** Each with an id of its own. */
  readonly singles: number;
  readonly singlesInFlight: number;
  /** By a program that is started for each. */
  readonly commands: number;
}

const SIZES: Sizes = {
  workers: 100,
  inputBytes: 256,
  counts: [1_000, 10_000, 100_000, 1_000_000, 10_000_000],
  shards: [1, 2, 4],
  shardTasks: 500_000,
  singles: 20_000,
  singlesInFlight: 1_000,
  commands: 2_000,
};

const LIMIT_ROUNDS = 5;
const US_PER_S = 1_000_000;
const CELLCTL = join(import.meta.dirname, '../../../bin/cellctl');

export async function benchTaskGrowth(output: BenchOutput, sizes: Sizes = SIZES): Promise<void> {
  if (natsServerFile === undefined) {
    output.progress('task-growth: left out, since there is no NATS server: scripts/fetch-nats-server gets one');
    return;
  }
  const { workers, inputBytes, counts, shards, shardTasks } = sizes;
  const server = await startNatsServer();
  const client = await TaskClient.connect({ url: server.url });
  const config = { workers, inputBytes };
  const measured = (name: string, value: number, unit: Unit, more: object = {}) =>
    output.measured({ name: `tasks.${name}`, value, unit, config: { ...config, ...more } });
  const queues = Array.from({ length: Math.max(...shards) }, (_, index) => `bench-${index}`);
  const each = Math.ceil(workers / queues.length);
  const children = (await Promise.all(queues.map((queue) => startWorkers('cell', server.url, queue, each)))).flat();
  const pids = [process.pid, ...server.pids, ...children.map(({ pid = 0 }) => pid)];
  const processorSeconds = () => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);

  /** All at a time; microseconds of processor time for each task, and tasks a second. */
  async function run(chosen: readonly string[], tasks: number) {
    const before = processorSeconds();
    const begunMs = performance.now();
    const calls = chosen.map((queue) =>
      measureTasks({ client, queue, tasks, inputBytes, inFlightMax: Number.POSITIVE_INFINITY }),
    );
    const wrong = (await Promise.all(calls)).reduce((sum, call) => sum + call.wrong, 0);
    if (wrong > 0) throw new Error(`${wrong} results were wrong`);
    const all = tasks * chosen.length;
    const perSecond = Math.round((all * 1_000) / (performance.now() - begunMs));
    return { processorUs: rounded(((processorSeconds() - before) * US_PER_S) / all), perSecond };
  }

  try {
    const [first = ''] = queues;
    await run(queues, counts[0] ?? 1);
    for (const tasks of counts) {
      const { processorUs, perSecond } = await run([first], tasks);
      // This process keeps the latency of each task, 16 bytes.
      const [callerMb, serverMb, ...workersMb] = pids.map((pid) => Math.round(residentMb(pid)));
      const memory = { callerMb, serverMb, workerMb: Math.max(...workersMb) };
      measured(`count${tasks}.processor_us`, processorUs, 'µs', { perSecond, ...memory });
    }
    for (const count of shards) {
      const { processorUs, perSecond } = await run(queues.slice(0, count), Math.ceil(shardTasks / count));
      measured(`shards${count}.processor_us`, processorUs, 'µs', { perSecond });
    }
    const limited = await measureLimit(server.url, first, 2 * Math.ceil(each / 2), async () => {
      return (await run([first], Math.ceil(shardTasks / 2))).perSecond;
    });
    measured('limit.per_second_to_none', percentile(limited, 0.5), 'ratio', { all: limited });
    measured('singles.per_second', await measureSingles(client, first, sizes), '1/s');
    measured('command.per_second', await measureCommands(client, server.url, sizes), '1/s', { command: 'sha256sum' });
  } finally {
    await client.close();
    await endWorkers(children);
    await server.end();
  }
}

/** What counting costs: with a limit that lets all workers work, and without one, in turn. */
async function measureLimit(url: string, name: string, limit: number, perSecond: () => Promise<number>) {
  const connection = await connectQueue({ url }, 'bench');
  const queue = await openQueue(connection, name);
  const ratios: number[] = [];
  for (let round = 0; round < LIMIT_ROUNDS; round += 1) {
    await setLimit(queue, 'default', limit);
    const limited = await perSecond();
    await setLimit(queue, 'default', undefined);
    ratios.push(rounded(limited / (await perSecond()), 2));
  }
  await connection.nats.close();
  return ratios;
}

/** As many programs do that send one each. */
async function measureSingles(client: TaskClient, queue: string, { singles, singlesInFlight, inputBytes }: Sizes) {
  const task = benchTask(queue);
  const input = 'x'.repeat(inputBytes);
  let begun = 0;
  const begunMs = performance.now();
  const sendNext = async (): Promise<void> => {
    while (begun < singles) {
      begun += 1;
      await (await client.submit(task, input, { id: `single ${begun}` })).result();
    }
  };
  await Promise.all(Array.from({ length: singlesInFlight }, sendNext));
  return Math.round((singles * 1_000) / (performance.now() - begunMs));
}

async function measureCommands(client: TaskClient, url: string, { commands, inputBytes }: Sizes): Promise<number> {
  const words = ['task', 'work', 'command', '--concurrency', '4', '--', 'sha256sum'];
  const worker = spawn(CELLCTL, words, { env: { ...process.env, NATS_URL: url }, stdio: 'ignore' });
  const ended = once(worker, 'exit');
  const task = defineTask<string, string>({ name: 'command' });
  const input = 'x'.repeat(inputBytes);
  try {
    await Array.fromAsync(client.map(task, [input]));
    const begunMs = performance.now();
    await Array.fromAsync(
      client.map(
        task,
        Array.from({ length: commands }, () => input),
      ),
    );
    return Math.round((commands * 1_000) / (performance.now() - begunMs));
  } finally {
    worker.kill();
    await ended;
  }
}
