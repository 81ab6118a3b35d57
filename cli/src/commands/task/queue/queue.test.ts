import { AllocationState, DesiredState } from '@cell/sdk';
import { codedError } from '@cell/sdk/testing';
import { expect, test } from 'vitest';
import { runCellctl } from '../../../testing/run-cellctl.ts';

const job = (count: number) => ({ job: { spec: { name: 'task-queue', count } } });

function start(words: string, getJob: () => unknown) {
  const submitted: unknown[] = [];
  const handlers = {
    getJob,
    planJob: () => ({ index: 0n, version: 1n, fields: [], actions: [] }),
    submitJob: ({ spec }: { spec: { name: string; count: number } }) => {
      submitted.push([spec.name, spec.count]);
      return { version: 1n, index: 1n };
    },
  };
  const command = `task queue start --yes --detach ${words}`.trim().split(' ');
  return runCellctl(command, handlers).then((ran) => ({ ...ran, submitted }));
}

const missing = () => {
  throw codedError('CELL_E_NOT_FOUND', 'There is no job "task-queue"');
};

test('a queue is a job with as many servers as one asks for', async () => {
  expect(await start('', missing)).toMatchObject({ exitCode: 0, submitted: [['task-queue', 3]] });
  expect(await start('--servers 1', missing)).toMatchObject({ exitCode: 0, submitted: [['task-queue', 1]] });
});

test('it grows from three to five, and is left alone where tasks would be lost', async () => {
  expect(await start('--servers 5', () => job(3))).toMatchObject({ exitCode: 0, submitted: [['task-queue', 5]] });
  const refused = await start('--servers 3', () => job(1));
  expect(refused).toMatchObject({ exitCode: 1, submitted: [] });
  expect(refused.errors).toContain('The queue has one server, and tasks in it would be lost with 3');
  expect((await start('--servers 3', () => job(5))).submitted).toEqual([]);
});

test('a server gets its data anew only while most of the others have them', async () => {
  const healthy = (instance: number) => ({ instance, state: AllocationState.HEALTHY, desired: DesiredState.RUN });
  const five = (up: number) => () => ({ ...job(5), allocations: Array.from({ length: up }, (_, at) => healthy(at)) });
  expect((await start('--move', five(3))).submitted).toEqual([['task-queue', 5]]);
  const refused = await start('--move', five(2));
  expect(refused).toMatchObject({ exitCode: 1, submitted: [] });
  expect(refused.errors).toContain('Only 2 of 5 servers are healthy, and it takes 3');
});

test('servers that do not answer are shown as the fleet has them, with what is missing', async () => {
  const server = (instance: number, id: string, nodeName: string, isLost = false) => ({
    id,
    job: 'task-queue',
    instance,
    nodeName,
    state: isLost ? AllocationState.LOST : AllocationState.HEALTHY,
    desired: isLost ? DesiredState.STOP : DesiredState.RUN,
  });
  const hint = 'start "cell-agent" on "b" again';
  const allocations = [
    server(0, '1', 'x', true),
    server(0, '2', 'a'),
    server(1, '3', 'b', true),
    server(2, '4', 'c', true),
  ];
  const handlers = {
    getJob: () => ({ job: { spec: { name: 'task-queue', count: 3 }, unplaced: { count: 2, hint } }, allocations }),
    getTaskLogin: () => ({ login: 'nats://127.0.0.1:1\n' }),
  };
  const { exitCode, output } = await runCellctl(['task', 'queue', 'status'], handlers);
  expect(exitCode).toBe(0);
  expect(output).toMatch(/-0 +a +healthy .*\n.*-1 +b +lost .*\n.*-2 +c +lost /);
  expect(output).toContain(hint);
  expect(output).toContain('The queue stands still: 1 of 3 servers run, and it takes 2');
});
