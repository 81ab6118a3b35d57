import { parseSizeBytes, renderDuration, renderSizeBytes } from '@cell/base';
import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { outputFlagSpecs } from '../../command-line/global-flags.ts';
import { openToSet, queueFlagSpecs, taskLane, withConnection } from './open-queue.ts';

/** Results of slow callers should not be gone before they are read. */
const BYTES_MIN = 2 ** 24;
const DAY_MS = 86_400_000;

export const taskKeep = defineCommand({
  path: ['task', 'keep'],
  summary: 'for how long results are kept',
  description: [
    'As long as a result is kept, a call with the same id finds it, and its task is not done again. The oldest go first, when ' +
      'any of the three bounds is reached; lowering one takes them at once. Without flags it shows what is set.',
    "Results of tasks that were done together are stored as one batch, which takes 300 bytes of each server's memory.",
  ],
  arguments: { QUEUE: { summary: 'the name of the tasks' } },
  flags: {
    results: { kind: 'duration', min: '5m', max: '365d', summary: 'their age, 5m to 365d (at first 1d)' },
    size: { kind: 'text', value: 'SIZE', summary: 'of all together, 16MiB or more (at first up to 1GiB)' },
    batches: {
      kind: 'count',
      value: 'COUNT',
      min: 100_000,
      max: 100_000_000,
      summary: 'their number, 100000 or more (at first 500000)',
    },
    ...outputFlagSpecs,
    ...queueFlagSpecs,
  },
  examples: [{ command: 'cellctl task keep invoice --results 30d', what: 'An id counts for a month' }],
  async run({ arguments: { QUEUE }, flags, world, client, print, note }) {
    const { keepResults, keptResults } = await taskLane();
    const bytes = flags.size === undefined ? undefined : parseSize(flags.size);
    const isAsking = (flags.results ?? bytes ?? flags.batches) === undefined;
    const kept = await withConnection({ world, client }, flags['queue-url'], async (connection) => {
      const queue = await openToSet(connection, QUEUE, isAsking, note);
      const now = await keptResults(queue);
      if (isAsking) return now;
      const wanted = {
        ageMs: flags.results ?? now.ageMs,
        bytes: bytes ?? now.bytes,
        count: flags.batches ?? now.count,
      };
      await keepResults(queue, wanted);
      return wanted;
    });
    // With NATS's own tools each can be taken away.
    const age = kept.ageMs > 0 ? renderAge(kept.ageMs) : 'any time';
    const size = kept.bytes > 0 ? renderSizeBytes(kept.bytes) : 'any size';
    await print({
      plain: () => ({ ageMs: kept.ageMs, bytes: kept.bytes, batches: kept.count }),
      text: () => `Results are kept for ${age}, up to ${size} and ${kept.count > 0 ? kept.count : 'all'} batches\n`,
    });
  },
});

function renderAge(ageMs: number): string {
  return ageMs % DAY_MS === 0 ? `${ageMs / DAY_MS}d` : renderDuration(ageMs);
}

function parseSize(text: string): number {
  const bytes = parseSizeBytes(text);
  if (bytes !== undefined && bytes >= BYTES_MIN) return bytes;
  const rule = bytes === undefined ? 'write a number with MiB, GiB or TiB, such as "4GiB"' : 'it must be 16MiB or more';
  throw new CliError('CELL_E_USAGE', `Cannot take "${text}" for --size; ${rule}`);
}
