/**
 * All tests: `node scripts/run-tests.ts`. First those of clusters that need the machine to themselves; then the others,
 * several at a time, since they mostly wait; then the lab's machines, which wait as well, beside the unit tests, which
 * mostly count. Closes with one line over all of them. `PART=unit` runs the unit tests alone, `PART=cluster` and `PART=lab`
 * theirs.
 *
 * A file with a test that fails is run once more, by itself. If it passes then, the run does, and says so at its end; with
 * `STRICT=1` it has failed all the same. How long each file took stays in `.cache/test-seconds.json`.
 *
 * With words (`npm test -- raft/src/core`), these go to one vitest as they are.
 */
import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { bundlePrograms } from './bundle-programs.ts';
import { countsText, type TestResults } from './test-reporter.ts';

const ROOT = resolve(import.meta.dirname, '..');
/** Projects of vitest.config.ts, in the order in which they run; those of one step at once. */
const STEPS = [['cluster'], ['pairs'], ['lab', 'machines', 'unit']] as const;
type Project = (typeof STEPS)[number][number];
const PARTS: Readonly<Record<string, readonly Project[]>> = {
  '': ['cluster', 'pairs', 'lab', 'machines', 'unit'],
  unit: ['unit'],
  cluster: ['cluster', 'pairs'],
  lab: ['lab', 'machines'],
};
const SLOWEST_SHOWN = 5;

interface Ended {
  readonly exitCode: number;
  readonly results: TestResults;
  /** What failed first and then passed. */
  readonly flaky: TestResults['failures'];
}

/** As a shell says it of a program that Ctrl-C ended. */
const INTERRUPTED = 130;

/** A signal at the terminal reaches the parts as well, and they end by themselves: this waits for them, and begins no more. */
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => {
    isInterrupted = true;
  });
}

const words = process.argv.slice(2);
process.exitCode = words.length > 0 ? await vitest(words, '') : await run(process.env['PART'] ?? '');

async function run(part: string): Promise<number> {
  const chosen = Object.hasOwn(PARTS, part) ? PARTS[part] : undefined;
  if (chosen === undefined) {
    process.stderr.write(`There is no PART "${part}"; choose "unit", "cluster" or "lab", or leave it out for all\n`);
    return 1;
  }
  const folder = mkdtempSync(join(tmpdir(), 'cell-tests-'));
  // As those of the packages, programs can be started by any user.
  chmodSync(folder, 0o755);
  try {
    // For the launchers in bin/, which then start these, unless somebody has chosen others.
    if (process.env['CELL_TEST_PROGRAMS'] === undefined) {
      const programs = join(folder, 'programs');
      await bundlePrograms(ROOT, programs);
      process.env['CELL_TEST_PROGRAMS'] = programs;
    }
    const parts: Ended[] = [];
    for (const step of STEPS) {
      const projects = step.filter((project) => chosen.includes(project));
      if (isInterrupted) return INTERRUPTED;
      parts.push(...(await Promise.all(projects.map((project) => runProject(project, join(folder, project))))));
    }
    return report(parts);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function runProject(project: Project, file: string): Promise<Ended> {
  const first = await runFiles(project, file, []);
  const files = [...new Set(first.results.failures.map((failure) => failure.file))];
  // What failed outside of any test has no file, and can't be run again.
  if (files.length === 0 || files.includes('') || isInterrupted) return first;
  process.stdout.write(`\nOnce more, by itself: ${files.join(', ')}\n`);
  const again = await runFiles(project, `${file}-again`, ['--no-file-parallelism', ...files]);
  const failsAgain = new Set(again.results.failures.map(({ name }) => name));
  const { failed } = again.results;
  return {
    exitCode: again.exitCode,
    results: { ...first.results, passed: first.results.passed + first.results.failed - failed, failed },
    flaky: first.results.failures.filter(({ name }) => !failsAgain.has(name)),
  };
}

async function runFiles(project: Project, resultsFile: string, files: readonly string[]): Promise<Ended> {
  const exitCode = await vitest(['--project', project, ...files], resultsFile);
  const results = readResults(resultsFile);
  if (results !== undefined) return { exitCode, results, flaky: [] };
  process.stdout.write(`\nFAIL The tests of "${project}" ended with ${exitCode} before they had counted\n`);
  const nothing = { passed: 0, failed: 1, skipped: 0, failures: [], seconds: {} };
  return { exitCode: exitCode === 0 ? 1 : exitCode, results: nothing, flaky: [] };
}

function vitest(more: readonly string[], resultsFile: string): Promise<number> {
  const environment = { ...process.env, CELL_TEST_RESULTS: resultsFile };
  const child = spawn('vitest', ['run', ...more], { stdio: 'inherit', env: environment });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 1));
  });
}

function readResults(file: string): TestResults | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as TestResults;
  } catch {
    // Not written: the part did not get so far.
    return undefined;
  }
}

function report(parts: readonly Ended[]): number {
  const seconds = Object.entries(Object.assign({}, ...parts.map(({ results }) => results.seconds)) as object);
  seconds.sort(([, one], [, other]) => other - one);
  mkdirSync(join(ROOT, '.cache'), { recursive: true });
  writeFileSync(
    join(ROOT, '.cache/test-seconds.json'),
    `${JSON.stringify(Object.fromEntries(seconds), undefined, 2)}\n`,
  );
  const slowest = seconds.slice(0, SLOWEST_SHOWN).map(([file, taken]) => `${file} (${taken} s)`);
  if (slowest.length > 0) process.stdout.write(`\nSlowest: ${slowest.join(', ')}\n`);

  const flaky = parts.flatMap((part) => part.flaky);
  for (const { name, reason } of flaky)
    process.stdout.write(`Flaky, failed once and then passed: ${name}: ${reason}\n`);
  const sum = (key: 'passed' | 'failed' | 'skipped') => parts.reduce((total, { results }) => total + results[key], 0);
  process.stdout.write(`\n${countsText({ passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') })}\n`);
  const isStrict = process.env['STRICT'] === '1' && flaky.length > 0;
  return parts.every(({ exitCode }) => exitCode === 0) && !isStrict ? 0 : 1;
}
