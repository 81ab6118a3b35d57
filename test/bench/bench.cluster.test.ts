import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { llamaServerIsMissing } from '@cell/llm-gateway/testing';
import { natsServerFile } from '@cell/task/testing';
import { beforeEach, expect, test } from 'vitest';
import { haproxyMissing } from '../cluster/harness/fleet-with-gateway.ts';
import { leaveToSoak } from '../cluster/harness/soak.ts';
import { benchAgents } from './agents/agents-bench.ts';
import { benchPlacement } from './agents/placement-bench.ts';
import { benchApi } from './api/api-bench.ts';
import { h2loadMissing } from './api/h2load.ts';
import { benchBackup } from './backup/backup-bench.ts';
import { benchRestore } from './backup/restore-bench.ts';
import type { BenchOutput, Measurement } from './bench.ts';
import { benchFailover } from './failover-bench.ts';
import { benchFiles } from './files-bench.ts';
import { benchFootprint } from './footprint-bench.ts';
import { benchLargeFleet } from './large-fleet-bench.ts';
import { benchLlmGateway } from './llm-gateway/llm-gateway-bench.ts';
import { benchRaft } from './raft/raft-bench.ts';
import { benchTaskGrowth } from './tasks/task-growth-bench.ts';
import { benchTasks } from './tasks/tasks-bench.ts';
import { benchTls } from './tls/tls-bench.ts';
import { benchGateway } from './traffic/gateway-bench.ts';
import { benchRollout } from './traffic/rollout-bench.ts';

/** Tiny sizes: that a bench runs and what it calls its figures is tested here, not how good they are. */
async function measure(bench: (output: BenchOutput) => Promise<void>): Promise<Map<string, Measurement>> {
  const found = new Map<string, Measurement>();
  await bench({ measured: (measurement) => found.set(measurement.name, measurement), progress: () => {} });
  for (const { name, value } of found.values()) expect(value, name).toSatisfy(Number.isFinite);
  return found;
}

const TIMEOUT_MS = 180_000;
/** A leader that loses its office under load ends a measurement; on a machine that is busy otherwise it may. */
const ATTEMPTS_MORE = 2;
const OPTIONS = { timeout: TIMEOUT_MS, retry: ATTEMPTS_MORE };

/** Each of the others starts fleets of its own, for what the tests of the product have shown already. */
const ALWAYS = /^(raft |a plan |an unknown name |files |tasks |what a task )/;
beforeEach((context) => {
  if (!ALWAYS.test(context.task.name)) leaveToSoak(context);
});

test('raft measures rates and latencies for each number in flight', OPTIONS, async () => {
  const sizes = { members: 3, inFlight: [1, 8], valueBytes: 256, warmUpMs: 50, rounds: 2, roundMs: 200 };
  const found = await measure((output) => benchRaft(output, sizes));
  expect([...found.keys()]).toEqual([
    'raft.inflight1.per_second',
    'raft.inflight1.p50_ms',
    'raft.inflight1.p99_ms',
    'raft.inflight8.per_second',
    'raft.inflight8.p50_ms',
    'raft.inflight8.p99_ms',
    'raft.reads1.per_second',
    'raft.reads1.p50_ms',
    'raft.reads1.p99_ms',
    'raft.reads8.per_second',
    'raft.reads8.p50_ms',
    'raft.reads8.p99_ms',
  ]);
  for (const { value, config } of found.values()) {
    expect(value).toBeGreaterThan(0);
    expect(config['all']).toHaveLength(2);
  }
});

test('api measures streamed writes, and unary calls where h2load is there', OPTIONS, async () => {
  const sizes = { members: 1, inFlight: [4], valueBytes: 256, warmUpSeconds: 1, rounds: 1, roundSeconds: 1 };
  const found = await measure((output) => benchApi(output, { ...sizes, etcd: undefined }));
  const operations = h2loadMissing() === undefined ? ['writes4', 'reads4', 'stream_writes4'] : ['stream_writes4'];
  const names = operations.flatMap((key) => [`api.${key}.per_second`, `api.${key}.p50_ms`, `api.${key}.p99_ms`]);
  expect([...found.keys()]).toEqual(names);
  for (const { value } of found.values()) expect(value).toBeGreaterThan(0);
});

test('tls compares members with TLS and members in plain text, in all that they do', OPTIONS, async () => {
  const sizes = {
    raft: { members: 3, inFlight: [8], valueBytes: 256, warmUpMs: 50, rounds: 1, roundMs: 200 },
    fleets: { members: 1, agents: 3, rounds: 1, idleMs: 100, jobs: 2, instancesPerJob: 5 },
    comeback: { members: 1, agents: 20, rounds: 1 },
  };
  const found = await measure((output) => benchTls(output, sizes));
  const names = [
    'tls.raft.inflight8.per_second',
    'tls.raft.inflight8.p50_ms',
    'tls.raft.reads8.per_second',
    'tls.raft.reads8.p50_ms',
    'tls.sessions.member_cpu_cores',
    'tls.sessions.member_rss_mb',
    'tls.placement.per_second',
    'tls.placement.p50_ms',
    'tls.return.sessions_per_second',
    'tls.return.all_s',
    'tls.return.member_cpu_s',
    'tls.return.agent_cpu_s',
  ];
  expect([...found.keys()]).toEqual(names.flatMap((name) => [name, `${name}_to_plain`]));
  for (const name of ['tls.raft.inflight8.per_second', 'tls.placement.per_second', 'tls.return.sessions_per_second']) {
    expect(found.get(name)?.value, name).toBeGreaterThan(0);
    expect(found.get(name)?.config['plain'], name).toBeGreaterThan(0);
  }
});

test('failover kills the leader so often, and loses no acknowledged write', { timeout: TIMEOUT_MS }, async () => {
  const found = await measure((output) => benchFailover(output, { members: 3, kills: 2 }));
  expect([...found.keys()]).toEqual(['failover.median_ms', 'failover.min_ms', 'failover.max_ms']);
  const [median, least, most] = [...found.values()].map(({ value }) => value) as [number, number, number];
  // How long it takes says nothing here: on a busy machine the others may have given the old leader up already.
  expect(median).toBeGreaterThanOrEqual(least);
  expect(most).toBeGreaterThanOrEqual(median);
  expect(found.get('failover.median_ms')?.config).toMatchObject({ kills: 2, lostWrites: 0 });
});

test('a plan in a large fleet is measured, for jobs with and without GPUs', async () => {
  const found = await measure((output) => benchLargeFleet(output, [100]));
  const names = ['thousand_plain_ms', 'thousand_gpu_ms', 'plan_p99_ms'];
  expect([...found.keys()]).toEqual(names.map((name) => `placement.100_nodes.${name}`));
  expect(found.get('placement.100_nodes.plan_p99_ms')?.value).toBeGreaterThan(0);
});

test('placement places all instances of all jobs', { timeout: TIMEOUT_MS }, async () => {
  const sizes = { members: 1, agents: 4, jobs: 3, instancesPerJob: 10, jobsInFlight: 2 };
  const found = await measure((output) => benchPlacement(output, sizes));
  expect([...found.keys()]).toEqual(['placement.per_second', 'placement.p50_ms', 'placement.p99_ms']);
  expect(found.get('placement.per_second')?.config).toMatchObject({ allocations: 30 });
  expect(found.get('placement.p99_ms')?.value).toBeGreaterThan(0);
});

test('footprint tells the memory of agents and of members', { timeout: TIMEOUT_MS }, async () => {
  const found = await measure((output) => benchFootprint(output, { members: 1, agents: 1, idleMs: 100 }));
  expect([...found.keys()]).toEqual(['footprint.agent_rss_mb', 'footprint.control_plane_rss_mb']);
  for (const { value } of found.values()) expect(value).toSatisfy((mb: number) => mb > 30 && mb < 500);
});

test('agents finds no false loss, and tells what members use', { timeout: TIMEOUT_MS }, async () => {
  const found = await measure((output) => benchAgents(output, { members: 1, agents: 10, durationMs: 500 }));
  expect([...found.keys()]).toEqual(['agents.false_losses', 'agents.member_cpu_cores', 'agents.member_rss_mb']);
  expect(found.get('agents.false_losses')).toMatchObject({ value: 0, config: { nodesReady: 10, sessionsBroken: 0 } });
});

test(
  'gateway-http compares a gateway with HAProxy, and sees requests reach new instances',
  OPTIONS,
  async (context) => {
    const missing = haproxyMissing() ?? h2loadMissing();
    if (missing !== undefined) context.skip(missing);
    const sizes = { instances: 2, connections: 4, rounds: 1, roundSeconds: 1, added: 2, clients: 2, pauseMs: 5 };
    const found = await measure((output) => benchGateway(output, sizes));
    const ratios = [
      'per_second_to_haproxy',
      'per_second_to_repeating',
      'p99_ms',
      'p99_ms_to_haproxy',
      'cpu_to_haproxy',
    ];
    const names = ['per_second', ...ratios];
    const all = [...names, 'new_instance_median_ms', 'new_instance_max_ms'].map((name) => `gateway-http.${name}`);
    expect([...found.keys()]).toEqual(all);
    expect(found.get('gateway-http.per_second')?.value).toBeGreaterThan(0);
    expect(found.get('gateway-http.per_second_to_haproxy')?.config['haproxy']).toBeGreaterThan(0);
    expect(found.get('gateway-http.new_instance_max_ms')?.config['all']).toHaveLength(2);
  },
);

test('gateway tells what asking engines through it costs, in time and memory', OPTIONS, async () => {
  const sizes = {
    streams: [1, 4],
    rounds: 1,
    rateMs: 200,
    firstTokenMs: 300,
    streamsWarmUpMs: 200,
    memoryMinutes: 0.01,
    llamaMs: 300,
  };
  const found = await measure((output) => benchLlmGateway(output, sizes));
  const ofStreams = [1, 4].flatMap((streams) =>
    ['per_second', 'added_p50_ms', 'added_p99_ms'].map((figure) => `gateway.streams${streams}.${figure}`),
  );
  const ofLlama =
    llamaServerIsMissing === undefined ? ['gateway.llama.added_p50_ms', 'gateway.llama.added_p99_ms'] : [];
  const ofMemory = ['gateway.rss_start_mb', 'gateway.rss_end_mb'];
  expect([...found.keys()]).toEqual([...ofMemory, ...ofStreams, ...ofLlama, 'gateway.rss_after_load_mb']);
  expect(found.get('gateway.streams4.per_second')?.value).toBeGreaterThan(0);
  expect(found.get('gateway.streams4.added_p50_ms')?.config['engine']).toBeGreaterThan(0);
  expect(found.get('gateway.rss_end_mb')?.config['completed']).toBeGreaterThanOrEqual(0);
});

test('rollout replaces all instances, and tells what somebody else sees of it', OPTIONS, async () => {
  const sizes = { members: 1, agents: 4, instances: 20, maxParallel: '10%', minHealthyTime: '0s' };
  const found = await measure((output) => benchRollout(output, { ...sizes, rollouts: 2, idleMs: 100 }));
  expect([...found.keys()]).toEqual(['rollout.all_s', 'rollout.write_max_ms', 'rollout.leader_held_up_max_ms']);
  for (const { value, config } of found.values()) {
    expect(value).toBeGreaterThan(0);
    expect(config['all']).toHaveLength(2);
  }
});

test('backup tells how long a proven one takes, and what it costs the member', OPTIONS, async () => {
  const found = await measure((output) => benchBackup(output, { stateBytes: 100_000, backups: 1 }));
  const names = ['proven_s', 'longest_pause_ms', 'member_rss_idle_mb', 'member_rss_peak_mb'];
  expect([...found.keys()]).toEqual(names.map((name) => `backup.${name}`));
  expect(found.get('backup.proven_s')?.value).toBeGreaterThan(0);
  expect(found.get('backup.proven_s')?.config['seconds']).toHaveLength(1);
});

test('restore brings all agents back, and places nothing anew', OPTIONS, async () => {
  const sizes = { members: 1, agents: 4, jobs: 2, instancesPerJob: 10 };
  const found = await measure((output) => benchRestore(output, sizes));
  expect([...found.keys()]).toEqual(['restore.whole_s', 'restore.placed_anew']);
  expect(found.get('restore.whole_s')?.config).toMatchObject({ allocations: 20 });
  expect(found.get('restore.placed_anew')?.value).toBe(0);
});

test('an unknown name is refused with the names that there are', async () => {
  const main = join(import.meta.dirname, 'main.ts');
  const ended = await new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    execFile(process.execPath, [main, 'raft', 'rafd'], (error, stdout, stderr) => {
      resolve({ code: error?.code, stdout, stderr });
    });
  });
  expect(ended).toEqual({
    code: 1,
    stdout: '',
    stderr:
      'CELL_E_USAGE: No bench is called "rafd"; there are: raft, snapshots, api, failover, placement, footprint, agents, ' +
      'tls, units, gateway-http, gateway, rollout, backup, restore, files, tasks, task-growth, nomad. Without a name all are run\n',
  });
});

test('files counts how often members send what all nodes need', OPTIONS, async () => {
  const found = await measure((output) => benchFiles(output, { bytes: 5_000_000, nodes: 4 }));
  expect([...found.keys()]).toEqual(['files.sent_by_members', 'files.all_have_it_s', 'files.http_all_have_it_s']);
  expect(found.get('files.sent_by_members')?.value).toBeGreaterThanOrEqual(1);
});

test('tasks measures the lane beside JetStream used plainly', OPTIONS, async (context) => {
  if (natsServerFile === undefined) return context.skip('there is no NATS server: see scripts/fetch-nats-server');
  const found = await measure((output) =>
    benchTasks(output, {
      replicas: [1],
      workers: 4,
      inputBytes: 256,
      tasks: 1_000,
      rounds: 1,
      singles: 5,
      plainTasks: 50,
      plainInFlight: 10,
    }),
  );
  const names = [
    'per_second',
    'half.p50_ms',
    'half.p99_ms',
    'inflight1.p50_ms',
    'plain.per_second',
    'plain.inflight1.p50_ms',
    'plain_stored.inflight1.p50_ms',
  ];
  expect([...found.keys()]).toEqual(names.map((name) => `tasks.replicas1.${name}`));
});

test.skipIf(natsServerFile === undefined)(
  'what a task costs is measured for each number of them',
  OPTIONS,
  async () => {
    const numbers = { workers: 2, inputBytes: 64, singles: 20, singlesInFlight: 5, commands: 3 };
    const found = await measure((output) =>
      benchTaskGrowth(output, { ...numbers, counts: [100, 1_000], shards: [1, 2], shardTasks: 500 }),
    );
    const names = ['count100', 'count1000', 'shards1', 'shards2'].map((name) => `${name}.processor_us`);
    const all = [...names, 'limit.per_second_to_none', 'singles.per_second', 'command.per_second'];
    expect([...found.keys()]).toEqual(all.map((name) => `tasks.${name}`));
  },
);
