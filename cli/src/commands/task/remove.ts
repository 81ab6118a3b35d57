import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { ask } from '../../confirm.ts';
import { countOf } from '../../output/units.ts';
import { queueFlagSpecs, taskLane, withQueue } from './open-queue.ts';

export const taskRemove = defineCommand({
  path: ['task', 'remove'],
  summary: 'delete a queue, with all that is in it',
  description: [
    'Such as one whose name was mistyped: servers set room aside for each. Nothing brings it back, nor the results that calls ' +
      'with the same id would find.',
  ],
  arguments: { QUEUE: { summary: 'the name of the tasks' } },
  flags: { yes: { kind: 'switch', short: 'y', summary: 'do not ask' }, ...queueFlagSpecs },
  examples: [{ command: 'cellctl task remove hsah', what: 'Once no worker takes tasks of it' }],
  async run({ arguments: { QUEUE }, flags, world, client, note }) {
    const { queueStatus, removeQueue } = await taskLane();
    await withQueue({ world, client }, flags['queue-url'], QUEUE, async (queue) => {
      const { waiting, begun, delayed, failed, idleWorkers } = await queueStatus(queue);
      if (idleWorkers > 0) {
        const message = `Nothing was deleted: ${countOf(idleWorkers, 'worker')} would make the queue "${QUEUE}" again; stop them first`;
        throw new CliError('CELL_E_CONFLICT', message);
      }
      const content = `${countOf(waiting + begun + delayed, 'task')} to be done, and ${failed} given up`;
      if (!flags.yes) await ask(world, `Delete the queue "${QUEUE}" with ${content}?`, `delete ${content}`);
      await removeQueue(queue);
    });
    await note(`Deleted the queue "${QUEUE}"`);
  },
});
