import { parseSizeBytes, renderDuration, renderSizeBytes } from '@cell/base';
import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { outputFlagSpecs } from '../../command-line/global-flags.ts';
import { queueFlagSpecs, taskLane, withQueue } from './open-queue.ts';

/** Results of slow callers should not be gone before they are read. */
const BYTES_MIN = 2 ** 24;

export const taskKeep = defineCommand({
  path: ['task', 'keep'],
  summary: 'for how long results are kept',
  description: [
    'As long as a result is kept, a call with the same id finds it, and its task is not done again. The oldest go first, when ' +
      'any of the three bounds is reached; lowering one takes them at once. Without flags it shows what is set.',
  ],
  arguments: { QUEUE: { summary: 'the name of the tasks' } },
  flags: {
    results: { kind: 'duration', min: '5m', max: '365d', summary: 'their age; at first a day' },
    size: { kind: 'text', value: 'SIZE', summary: 'of all together; at first up to 1GiB' },
    batches: {
      kind: 'count',
      value: 'COUNT',
      min: 100_000,
      max: 100_000_000,
      summary: "each takes 300 bytes of a server's memory; at first 500000",
    },
    ...outputFlagSpecs,
    ...queueFlagSpecs,
  },
  examples: [{ command: 'cellctl task keep invoice --results 30d', what: 'An id counts for a month' }],
  async run({ arguments: { QUEUE }, flags, world, client, print }) {
    const { keepResults, keptResults } = await taskLane();
    const bytes = flags.size === undefined ? undefined : parseSize(flags.size);
    const kept = await withQueue({ world, client }, flags['queue-url'], QUEUE, async (queue) => {
      const now = await keptResults(queue);
      if ((flags.results ?? bytes ?? flags.batches) === undefined) return now;
      const wanted = {
        ageMs: flags.results ?? now.ageMs,
        bytes: bytes ?? now.bytes,
        count: flags.batches ?? now.count,
      };
      await keepResults(queue, wanted);
      return wanted;
    });
    // With NATS's own tools each can be taken away.
    const age = kept.ageMs > 0 ? renderDuration(kept.ageMs) : 'any time';
    const size = kept.bytes > 0 ? renderSizeBytes(kept.bytes) : 'any size';
    await print({
      plain: () => ({ ageMs: kept.ageMs, bytes: kept.bytes, batches: kept.count }),
      text: () => `Results are kept for ${age}, up to ${size} and ${kept.count > 0 ? kept.count : 'all'} batches\n`,
    });
  },
});

function parseSize(text: string): number {
  const bytes = parseSizeBytes(text);
  if (bytes !== undefined && bytes >= BYTES_MIN) return bytes;
  throw new CliError('CELL_E_USAGE', `Cannot take "${text}" for --size; write 16MiB or more, such as "4GiB"`);
}
