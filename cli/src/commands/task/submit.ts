import type { Progress } from '@cell/task';
import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { Progress as ProgressLine } from '../../output/progress.ts';
import { tellOnce } from './map.ts';
import { queueAddress, queueFlagSpecs, taskLane } from './open-queue.ts';
import { progressText } from './progress-text.ts';
import { toLine } from './result-lines.ts';
import { parseMoment, turnFlagSpecs } from './turn-flags.ts';

export const taskSubmit = defineCommand({
  path: ['task', 'submit'],
  summary: 'one task; prints its id once it is safe',
  description: [
    'Safe is: on the disks of the queue, whatever happens to this machine. With "--id" the same task is queued once, and its ' +
      'result stays for a day ("cellctl task keep").',
  ],
  arguments: {
    QUEUE: { summary: 'the name of the task' },
    INPUT: { summary: 'text; "-" is standard input' },
  },
  flags: {
    id: { kind: 'text', value: 'ID', summary: 'any words that name this task' },
    wait: { kind: 'switch', summary: 'print its result in the place of its id' },
    ...turnFlagSpecs,
    delay: { kind: 'duration', min: '1s', max: '30d', summary: 'no worker begins it earlier than so long from now' },
    at: { kind: 'text', value: 'TIME', summary: 'no worker begins it before: "18:30", "2027-01-31 18:30"' },
    ...queueFlagSpecs,
  },
  examples: [
    { command: 'cellctl task submit hash hello --wait', what: 'Its result' },
    { command: 'cellctl task submit invoice 4711 --id "invoice 4711"', what: 'Once, however often it is said' },
    { command: 'cellctl task submit invoice 4711 --at 18:30', what: 'Not before' },
  ],
  async run({ arguments: { QUEUE, INPUT }, flags, world, client, note }) {
    const { defineTask, TaskClient, textOrBytes, VALUE_BYTES_MAX } = await taskLane();
    const { priority, namespace, delay: delayMs } = flags;
    const at = flags.at === undefined ? undefined : parseMoment(flags.at, new Date(world.clock.wallMs()));
    if (at !== undefined && delayMs !== undefined) {
      throw new CliError('CELL_E_USAGE', 'A task has either "--delay" or "--at"');
    }
    const input = INPUT === '-' ? textOrBytes(await world.input.readAll(VALUE_BYTES_MAX)) : INPUT;
    const tasks = await TaskClient.connect(await queueAddress({ world, client }, flags['queue-url']));
    const line = new ProgressLine(world);
    const interrupted = Promise.withResolvers<never>();
    const interrupt = () => interrupted.reject(world.signal.reason as Error);
    world.signal.addEventListener('abort', interrupt);
    if (world.signal.aborted) interrupt();
    try {
      const task = defineTask<string | Uint8Array, unknown>({ name: QUEUE });
      const onWait = tellOnce((reason) => void note(`Waits: ${reason}`));
      const onProgress = (done: Progress) => void line.show(progressText(done));
      const options = { id: flags.id, priority, namespace, delayMs, at, onWait, ...(flags.wait ? { onProgress } : {}) };
      const submitted = await Promise.race([tasks.submit(task, input, options), interrupted.promise]);
      if (!flags.wait) await world.output.write(`${submitted.id}\n`);
      else {
        const result = await Promise.race([submitted.result(), interrupted.promise]);
        await line.end();
        await world.output.write(toLine(result));
      }
    } finally {
      await line.end();
      await tasks.close();
    }
    return 0;
  },
});
