import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { outputFlagSpecs } from '../../command-line/global-flags.ts';
import { type Column, renderTable } from '../../output/table.ts';
import { shortDuration } from '../../output/units.ts';
import { queueFlagSpecs, taskLane, withQueue } from './open-queue.ts';
import { progressText } from './progress-text.ts';
import { toPlain } from './result-lines.ts';

const COLUMNS: readonly Column[] = [
  { title: 'TASK', widthMin: 12 },
  { title: 'FOR', align: 'right' },
  { title: 'PROGRESS', widthMin: 20, cut: 'end' },
  { title: 'WORKER', widthMin: 8 },
];
/** Of tasks that workers are at. */
const SHOWN_MAX = 20;

export const taskShow = defineCommand({
  path: ['task', 'show'],
  summary: 'how far a call is, and the tasks of it that workers are at',
  arguments: {
    QUEUE: { summary: 'the name of the tasks' },
    CALL: { summary: 'the id that it was sent with; of "4f0c…/17" what is before the "/"' },
  },
  flags: { ...outputFlagSpecs, ...queueFlagSpecs },
  examples: [{ command: 'cellctl task show hash "names of May"', what: 'Of what "task map" or a program has sent' }],
  async run({ arguments: { QUEUE, CALL }, flags, world, client, print }) {
    const { callState, tasksAtWork } = await taskLane();
    const { atWork, ...state } = await withQueue({ world, client }, flags['queue-url'], QUEUE, async (queue) => {
      const known = await callState(queue, CALL);
      return { ...known, atWork: known.open === 0 ? [] : await tasksAtWork(queue, CALL) };
    });
    const { done, failed, open } = state;
    if (done + failed + open === 0) {
      const message = `The queue "${QUEUE}" knows no call "${CALL}": it was never sent, or its results are not kept any more`;
      throw new CliError('CELL_E_NOT_FOUND', message);
    }
    const counts = `${done} done, ${open} not done, ${failed} given up\n`;
    await print({
      plain: () => ({ ...state, atWork: toPlain(atWork) }),
      text(style) {
        const rows = atWork
          .slice(0, SHOWN_MAX)
          .map((task) => [
            `${task.call}/${task.place}`,
            shortDuration(task.runningMs),
            progressText(task),
            task.worker,
          ]);
        return rows.length === 0 ? counts : `${counts}\n${renderTable(COLUMNS, rows, style)}`;
      },
    });
  },
});
