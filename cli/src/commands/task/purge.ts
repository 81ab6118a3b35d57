import { defineCommand } from '../../command-line/command-spec.ts';
import { ask } from '../../confirm.ts';
import { Progress } from '../../output/progress.ts';
import { countOf } from '../../output/units.ts';
import { queueFlagSpecs, taskLane, withQueue } from './open-queue.ts';

export const taskPurge = defineCommand({
  path: ['task', 'purge'],
  summary: 'take all that waits out of a queue',
  description: [
    'Also what waits for its time, or for another try. Whoever waits for it is told that it was cancelled. What workers are at goes on, ' +
      'and what was given up or is done stays.',
  ],
  arguments: { QUEUE: { summary: 'the name of the tasks' } },
  flags: { yes: { kind: 'switch', short: 'y', summary: 'do not ask' }, ...queueFlagSpecs },
  examples: [{ command: 'cellctl task purge scrape', what: 'After the wrong list was sent' }],
  async run({ arguments: { QUEUE }, flags, world, client, note }) {
    const { purgeQueue, queueStatus } = await taskLane();
    const count = await withQueue({ world, client }, flags['queue-url'], QUEUE, async (queue) => {
      const { waiting, toRetry, delayed } = await queueStatus(queue);
      if (waiting + toRetry + delayed === 0) return 0;
      const content = countOf(waiting + toRetry + delayed, 'task');
      if (!flags.yes) await ask(world, `Take ${content} out of the queue "${QUEUE}"?`, `cancel ${content}`);
      const progress = new Progress(world);
      try {
        return await purgeQueue(queue, world.signal, (done) => void progress.show(`${done} of ${content} cancelled`));
      } finally {
        await progress.end();
      }
    });
    await note(count === 0 ? `Nothing waits in the queue "${QUEUE}"` : `${countOf(count, 'task')} cancelled`);
  },
});
