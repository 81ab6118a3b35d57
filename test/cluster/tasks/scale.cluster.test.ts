/** A job that works on tasks, and has as many instances as they need. */
import { join } from 'node:path';
import { natsServerFile, startNatsServer } from '@cell/task/testing';
import { expect, onTestFinished, test } from 'vitest';
import { runJob, settled } from '../harness/run-job.ts';
import { testFleet } from '../harness/test-fleet.ts';

const CELLCTL = join(import.meta.dirname, '../../../bin/cellctl');
const TASKS = 40;

test.skipIf(natsServerFile === undefined)('a job gets more instances while tasks wait, up to its limit', async () => {
  const nats = await startNatsServer();
  onTestFinished(() => nats.end());
  const fleet = await testFleet({ members: 1, agents: 1, memberSettings: `[tasks]\nurl = "${nats.url}"\n` });
  const client = fleet.operators();
  const job = (max: number) => `name = "slow"
command = ["${CELLCTL}", "task", "work", "slow", "--", "sleep", "1"]
secrets = { tasks = "cell:tasks" }
resources = { cpu = 0.01, memory = "8MiB" }
scale = { queue = "slow", max = ${max} }
`;
  await runJob(client, job(4));
  await settled(client, 'slow', { count: 1 });
  const input = Array.from({ length: TASKS }, (_, index) => `${index}`).join('\n');
  const mapped = fleet.cellctl(undefined, { NATS_URL: nats.url }).runWith(input, 'task', 'map', 'slow', '-');
  await settled(client, 'slow', { count: 4 });
  const metrics = await (await fetch(`http://127.0.0.1:${fleet.members[0]!.ports.http}/metrics`)).text();
  expect(metrics).toMatch(/cell_task_backlog\{.*queue="slow",state="waiting".*\} [1-9]/);
  expect(metrics).toMatch(/cell_task_unseen_seconds.* 0\n/);
  // Also while all of them are at work.
  await runJob(client, job(2));
  await settled(client, 'slow', { count: 2 });
  const { exitCode, output } = await mapped;
  expect([exitCode, output.split('\n').length]).toEqual([0, TASKS + 1]);
});
