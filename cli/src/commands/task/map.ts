import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { Progress } from '../../output/progress.ts';
import { countOf } from '../../output/units.ts';
import { queueAddress, queueFlagSpecs, taskLane } from './open-queue.ts';
import { readLines } from './read-lines.ts';
import { ResultLines } from './result-lines.ts';
import { turnFlagSpecs } from './turn-flags.ts';

const SHOW_MS = 200;
const MS_PER_S = 1_000;
/** Of reasons; the others are counted. */
const REASONS_MAX = 10;

export const taskMap = defineCommand({
  path: ['task', 'map'],
  summary: 'a task for each line of a file, and a line for each result',
  description: [
    'Lines are sent as fast as workers do them, and results come in the order of the lines; a task that was given up leaves ' +
      'an empty one. With "--id" the same command goes on where it was: nothing that is done or queued is done again, for ' +
      'as long as results are kept ("cellctl task keep").',
    'After Ctrl-C the tasks that were sent go on if there is an id; otherwise they are taken out of the queue.',
  ],
  arguments: {
    QUEUE: { summary: 'the name of the tasks' },
    FILE: { summary: '"-" is standard input', completes: 'file' },
  },
  flags: {
    id: { kind: 'text', value: 'ID', summary: 'any words that name this work' },
    unordered: { kind: 'switch', summary: 'results as they come' },
    ...turnFlagSpecs,
    json: { kind: 'switch', summary: 'each line is a value in JSON, also of the results' },
    ...queueFlagSpecs,
  },
  examples: [
    { command: 'cat urls.txt | cellctl task map scrape - >pages.txt', what: 'One line for each address' },
    { command: 'cellctl task map hash names.txt --id "names of May"', what: 'Can be stopped, and goes on' },
  ],
  exitCodes: { 2: 'tasks were given up' },
  async run({ arguments: { QUEUE, FILE }, flags, world, client, note }) {
    const { CANCELLED, defineTask, TaskClient } = await taskLane();
    const tasks = await TaskClient.connect(await queueAddress({ world, client }, flags['queue-url']));
    const progress = new Progress(world);
    const lines = new ResultLines(world, flags.json);
    const begunMs = world.clock.monotonicMs();
    let sent = 0;
    let done = 0;
    let failed = 0;
    let cancelled = 0;
    const show = (news: readonly string[] = []) => {
      const perSecond = Math.round((done * MS_PER_S) / Math.max(1, world.clock.monotonicMs() - begunMs));
      const ends = failed === 0 ? '' : `, ${failed} given up`;
      return progress.show(`${done} of ${sent} done${ends}, ${perSecond} a second`, news);
    };
    async function* inputs() {
      for await (const line of readLines(world, FILE)) {
        sent += 1;
        yield flags.json ? parseLine(line, sent) : line;
      }
    }
    // Also while nothing comes: the next result may take an hour.
    const timer = setInterval(() => void lines.write().then(() => show()), SHOW_MS);
    try {
      const results = tasks.stream(defineTask<unknown, unknown>({ name: QUEUE }), inputs(), {
        id: flags.id,
        priority: flags.priority,
        namespace: flags.namespace,
        signal: world.signal,
        isOrdered: !flags.unordered,
        onWait: tellOnce((reason) => void show([`Waits: ${reason}`])),
      });
      for await (const result of results) {
        done += 1;
        if (result.error === undefined) await lines.add(result.output);
        else {
          await lines.add(undefined);
          failed += 1;
          if (result.error.reason === CANCELLED) cancelled += 1;
          if (failed <= REASONS_MAX) await show([`Line ${result.place + 1}: ${result.error.reason}`]);
        }
      }
    } finally {
      clearInterval(timer);
      await lines.write();
      await progress.end();
      await tasks.close();
    }
    if (failed === 0) return 0;
    const of = `of ${countOf(done, 'task')}`;
    if (cancelled > 0) await note(`Cancelled: ${cancelled} ${of}; only a call with another id does them`);
    if (failed > cancelled) {
      await note(`Given up: ${failed - cancelled} ${of}; "cellctl task retry ${QUEUE}" sends them again`);
    }
    return 2;
  },
});

function parseLine(line: string | Uint8Array, count: number): unknown {
  try {
    return JSON.parse(Buffer.from(line).toString());
  } catch (error) {
    const message = `Line ${count} is no value in JSON (${(error as Error).message}); without "--json" lines are sent as they are`;
    throw new CliError('CELL_E_INVALID', message, { cause: error });
  }
}

/** Each reason, however often it comes again. */
export function tellOnce(tell: (reason: string) => void): (reason: string) => void {
  const told = new Set<string>();
  return (reason) => {
    if (told.has(reason)) return;
    told.add(reason);
    tell(reason);
  };
}
