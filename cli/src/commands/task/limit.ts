import { CliError } from '../../cli-error.ts';
import { defineCommand } from '../../command-line/command-spec.ts';
import { outputFlagSpecs } from '../../command-line/global-flags.ts';
import { type Column, renderTable } from '../../output/table.ts';
import { openToSet, queueAddress, queueFlagSpecs, taskLane, withConnection } from './open-queue.ts';

const LIMIT_MAX = 100_000;
const COLUMNS: readonly Column[] = [
  { title: 'NAMESPACE', widthMin: 12 },
  { title: 'LIMIT', align: 'right' },
  { title: 'RUNNING', align: 'right' },
  { title: 'WAITING', align: 'right' },
];

export const taskLimit = defineCommand({
  path: ['task', 'limit'],
  summary: 'how many tasks of a namespace are done at a time',
  description: [
    'By all workers together, also for tasks that wait already; what is under way goes on. Such tasks are begun roughly in the order in ' +
      'which they came, whatever their priority. Up to 20 namespaces of a queue can have a limit.',
  ],
  arguments: {
    QUEUE: { summary: 'the name of the tasks' },
    COUNT: { summary: '1 or more, or "none"; without it, shows the limits', optional: true },
  },
  flags: {
    namespace: { kind: 'text', value: 'NAMESPACE', summary: 'whose tasks (default: yours, or "default")' },
    ...outputFlagSpecs,
    ...queueFlagSpecs,
  },
  examples: [
    { command: 'cellctl task limit scrape 5', what: 'Spares the site, however many workers there are' },
    { command: 'cellctl task limit render 20 --namespace shop', what: 'Leaves workers for others' },
    { command: 'cellctl task limit render', what: 'What is set, and who waits' },
  ],
  async run(input) {
    const { flags, print, note } = input;
    const { QUEUE, COUNT } = input.arguments;
    const { DEFAULT_NAMESPACE, queueStatus, setLimit } = await taskLane();
    const limit = COUNT === undefined ? undefined : parseLimit(COUNT);
    const address = await queueAddress(input, flags['queue-url']);
    const namespace = flags.namespace ?? address.namespace ?? DEFAULT_NAMESPACE;
    await withConnection(input, address, async (connection) => {
      const queue = await openToSet(connection, QUEUE, limit === undefined, note);
      if (COUNT === 'none' && queue.limits.laneOf(namespace) === undefined) {
        await note(`The namespace "${namespace}" had no limit`);
      }
      if (COUNT !== undefined) await setLimit(queue, namespace, limit);
      const { limits: all } = await queueStatus(queue);
      // After a change all are shown, so that a mistyped name stands beside the right one.
      const only = COUNT === undefined ? flags.namespace : undefined;
      const limits = all.filter((each) => only === undefined || each.namespace === only);
      const none = only === undefined ? 'No namespace has a limit' : `The namespace "${only}" has no limit`;
      const rows = limits.map((each) => [each.namespace, ...[each.limit, each.running, each.waiting].map(String)]);
      await print({
        plain: () => ({ limits }),
        text: (style) => (rows.length === 0 ? `${none} in the queue "${QUEUE}"\n` : renderTable(COLUMNS, rows, style)),
      });
    });
  },
});

function parseLimit(text: string): number | undefined {
  if (text === 'none') return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= LIMIT_MAX) return Number(text);
  throw new CliError('CELL_E_USAGE', `Cannot take "${text}" as a limit; write 1 to ${LIMIT_MAX}, or "none" to lift it`);
}
