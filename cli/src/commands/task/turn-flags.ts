import { CliError } from '../../cli-error.ts';

/** Of commands that send tasks. */
export const turnFlagSpecs = {
  priority: {
    kind: 'choice',
    choices: ['high', 'normal', 'low'],
    default: 'normal',
    summary: 'over the whole queue, whoever sends',
  },
  namespace: { kind: 'text', value: 'NAMESPACE', summary: 'whose they are, for limits (default: yours, or "default")' },
} as const;

const CLOCK = /^([01]?\d|2[0-3]):([0-5]\d)$/;
const DATE = /^\d{4}-\d\d-\d\d$/;
const MOMENT = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)?$/;

/** "18:30" is the next time that the clock shows it; without a zone all are by this machine's clock. */
export function parseMoment(text: string, now: Date): Date {
  const [, hours, minutes] = CLOCK.exec(text) ?? [];
  if (hours !== undefined && minutes !== undefined) {
    const moment = new Date(now);
    moment.setHours(Number(hours), Number(minutes), 0, 0);
    if (moment <= now) moment.setDate(moment.getDate() + 1);
    return moment;
  }
  const moment = new Date(DATE.test(text) ? `${text}T00:00` : text.replace(' ', 'T'));
  if ((DATE.test(text) || MOMENT.test(text)) && !Number.isNaN(moment.getTime())) return moment;
  const message = `Cannot read "${text}" as a time; write "18:30", "2027-01-31 18:30" or "2027-01-31T18:30:00Z"`;
  throw new CliError('CELL_E_INVALID', message);
}
