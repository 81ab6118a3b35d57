/**
 * Other queues at the same work, by scripts that are not in this repository: `PEERS` names their folder, whose README says what
 * they need. Each starts its own server on loopback, and prints a JSON object for each load.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { BenchOutput } from '../bench.ts';

const PEERS = {
  gearman: { words: ['tq-gearman.mjs'], durable: false },
  bullmq: { words: ['tq-bullmq.mjs', '--persist=always'], durable: true },
  rabbitmq: { words: ['tq-rabbitmq.mjs', '--durable'], durable: true },
} as const;
const SIZES = ['--n=10000', '--reps=3'];

interface Line {
  readonly mode: string;
  readonly versions: unknown;
  readonly tps?: { readonly med?: number };
  readonly p50_ms?: { readonly med: number };
  readonly p99_ms?: { readonly med: number };
}

export async function benchPeerQueues(output: BenchOutput, folder: string): Promise<void> {
  for (const [peer, { words, durable }] of Object.entries(PEERS)) {
    const [script, ...flags] = words;
    output.progress(`tasks: ${peer}`);
    const ran = await promisify(execFile)(process.execPath, [join(folder, script), ...flags, ...SIZES]).catch(
      (error: unknown) => output.progress(`tasks: ${peer} is left out: ${(error as Error).message}`),
    );
    if (ran === undefined) continue;
    const lines = ran.stdout.split('\n').flatMap((line) => (line.startsWith('{') ? [JSON.parse(line) as Line] : []));
    const at = (mode: string) => lines.find((line) => line.mode === mode);
    const config = { durable, versions: lines[0]?.versions };
    for (const [name, value, unit] of [
      ['per_second', Math.max(...lines.map(({ tps }) => tps?.med ?? 0)), '1/s'],
      ['half.p99_ms', at('half')?.p99_ms?.med, 'ms'],
      ['inflight1.p50_ms', at('c1')?.p50_ms?.med, 'ms'],
    ] as const) {
      if (value !== undefined) output.measured({ name: `tasks.${peer}.${name}`, value, unit, config });
    }
  }
}
