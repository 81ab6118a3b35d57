import type { TaskAtWork, TaskState } from '@cell/task';
import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { outputFlagSpecs } from '../../command-line/global-flags.ts';
import { countOf, shortDuration } from '../../output/units.ts';
import { queueFlagSpecs, taskLane, withQueue } from './open-queue.ts';
import { progressText } from './progress-text.ts';
import { toPlain } from './result-lines.ts';
import { parseTaskId } from './task-id.ts';

export const taskWhy = defineCommand({
  path: ['task', 'why'],
  summary: 'where a task is, and why it is not done',
  arguments: {
    QUEUE: { summary: 'the name of the task' },
    ID: { summary: 'as "task submit" prints it' },
  },
  flags: { ...outputFlagSpecs, ...queueFlagSpecs },
  examples: [{ command: 'cellctl task why hash "names of May/17"', what: 'The task of the 18th line' }],
  async run({ arguments: { QUEUE, ID }, flags, world, client, print }) {
    const { taskState } = await taskLane();
    const { call, place } = parseTaskId(ID);
    const state = await withQueue({ world, client }, flags['queue-url'], QUEUE, (queue) =>
      taskState(queue, call, place),
    );
    if (state === undefined) {
      const message = `The queue "${QUEUE}" knows no task "${ID}": it was never sent, or its result is not kept any more`;
      throw new CliError('CELL_E_NOT_FOUND', message);
    }
    await print({ plain: () => toPlain(state), text: ({ nowMs }) => `${explain(state, nowMs)}\n` });
  },
});

function explain(task: TaskState, nowMs: number): string {
  if (task.state === 'done') return `Done by ${task.worker} in ${task.tookMs} ms`;
  // Of what people gave up no worker has a part.
  if (task.state === 'failed') return `Given up${task.worker && `, last by ${task.worker}`}: ${task.reason}`;
  const failed =
    task.failures === 0
      ? ''
      : `It has failed ${task.failures === 1 ? 'once' : `${task.failures} times`}: ${task.reason}\n`;
  if (task.state === 'begun') return `${failed}${whoIsAt(task.atWork)}`;
  const nobody = task.idleWorkers > 0 ? '' : ', and no worker asks for one: "cellctl task work" starts one';
  if (task.state === 'later') {
    const leftMs = (task.notBeforeMs ?? nowMs) - nowMs;
    if (leftMs <= 0) return `${failed}Its time has come${nobody}`;
    return `${failed}${task.failures > 0 ? 'It is tried again' : 'It waits for its time,'} in ${shortDuration(leftMs)}`;
  }
  if (task.limit !== undefined) {
    const { namespace, tasks } = task.limit;
    const reached = `The namespace "${namespace}" has reached its limit of ${countOf(tasks, 'task')} at a time`;
    return `${failed}${reached}; batches before it: ${task.before}`;
  }
  if (task.before + task.urgent === 0) return `${failed}It is the next one${nobody}`;
  const urgent = task.urgent === 0 ? '' : `, and ${task.urgent} in more urgent ones`;
  return `${failed}Batches of tasks before it in its lane, "${task.lane}": ${task.before}${urgent}`;
}

function whoIsAt(task: TaskAtWork | undefined): string {
  if (task === undefined) return 'A worker has it';
  const progress = progressText(task);
  return `${task.worker} has been at it for ${shortDuration(task.runningMs)}${progress === '' ? '' : `: ${progress}`}`;
}
