import type { QueueStatus } from '@cell/task';
import { defineCommand } from '../../command-line/command-spec.ts';
import { outputFlagSpecs } from '../../command-line/global-flags.ts';
import type { Style } from '../../output/style.ts';
import { type Column, renderTable } from '../../output/table.ts';
import { shortDuration } from '../../output/units.ts';
import { showView } from '../../output/watch-view.ts';
import { queueFlagSpecs, taskLane, withConnection } from './open-queue.ts';

const COLUMNS: readonly Column[] = [
  { title: 'QUEUE', widthMin: 12 },
  { title: 'WAITING', align: 'right' },
  { title: 'RUNNING', align: 'right' },
  { title: 'TO RETRY', align: 'right' },
  { title: 'DELAYED', align: 'right' },
  { title: 'OLDEST', align: 'right' },
  { title: 'GIVEN UP', align: 'right' },
  { title: 'IDLE', align: 'right' },
];

export const taskList = defineCommand({
  path: ['task', 'list'],
  summary: 'the queues of tasks, and what is in them',
  description: [
    'TO RETRY: they failed, and are tried again later. DELAYED: they wait for their time. IDLE: workers that ask for tasks and get none.',
  ],
  arguments: {},
  flags: { ...outputFlagSpecs, watch: { kind: 'switch', short: 'w', summary: 'again and again' }, ...queueFlagSpecs },
  examples: [{ command: 'cellctl task list --watch', what: 'While workers are at it' }],
  async run(input) {
    const { flags } = input;
    const { listQueues } = await taskLane();
    await withConnection(input, flags['queue-url'], (connection) =>
      showView(input, flags.watch, async () => {
        const queues = await listQueues(connection);
        return {
          plain: () => ({ queues: queues.map(toPlain) }),
          text: (style) =>
            queues.length === 0 ? 'No queues: the first task or worker makes one\n' : render(queues, style),
        };
      }),
    );
  },
});

function toPlain({ oldestAtMs, ...status }: QueueStatus) {
  return { ...status, ...(oldestAtMs === undefined ? {} : { oldestAt: new Date(oldestAtMs).toISOString() }) };
}

function render(queues: readonly QueueStatus[], style: Style): string {
  const rows = queues.map(({ name, waiting, running, toRetry, delayed, oldestAtMs, failed, idleWorkers }) => [
    name,
    String(waiting),
    String(running),
    String(toRetry),
    String(delayed),
    oldestAtMs === undefined ? '-' : shortDuration(style.nowMs - oldestAtMs),
    String(failed),
    String(idleWorkers),
  ]);
  return renderTable(COLUMNS, rows, style);
}
