/** As somebody installs Cell who has npm, and neither this repository nor Debian. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePortRow } from '../cluster/harness/free-ports.ts';
import { leaveToSoak } from '../cluster/harness/soak.ts';
import { waitFor } from '../cluster/harness/wait-for.ts';

const REPOSITORY = resolve(import.meta.dirname, '../..');
const TOOLS = join(REPOSITORY, '.toolchain/node_modules/.bin');
const INSTALL_MS_MAX = 300_000;
const hasHistory = existsSync(join(REPOSITORY, '.git'));

let folder = '';
let fleet: ChildProcess | undefined;
/** Of "cellctl dev": where it is, and who may drive it. */
let environment: NodeJS.ProcessEnv = {};

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'cell-npm-'));
  // With the settings of this machine's npm, such as its registry.
  environment = { ...process.env, TMPDIR: folder, PATH: `${TOOLS}:${process.env['PATH']}` };
});

afterAll(() => {
  fleet?.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

async function run(command: string, words: readonly string[], cwd = folder): Promise<string> {
  const { stdout } = await promisify(execFile)(command, words, { cwd, env: environment, maxBuffer: 2 ** 26 });
  return stdout;
}

const program = (name: string) => join(folder, 'global/bin', name);

test('npm installs the programs from git, and a fleet of one runs a job', {
  timeout: INSTALL_MS_MAX,
}, async (context) => {
  if (!hasHistory) return context.skip('this is no clone');
  // Who has done it without is advised by npm to allow the script.
  const flags = ['--allow-scripts=cell', '--prefix', join(folder, 'global')];
  await run('npm', ['install', '--global', ...flags, `git+file://${REPOSITORY}`]);
  expect(await run(program('cellctl'), ['--version'])).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect(await run(program('cell-agent'), ['--version'])).toMatch(/^cell-agent /);
  expect(await run(program('cell-control-plane'), ['--help'])).toContain('Usage');

  fleet = spawn(program('cellctl'), ['dev', '--port', `${await freePortRow(4)}`], {
    env: environment,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let said = '';
  fleet.stderr!.on('data', (data: Buffer) => {
    said += data.toString();
  });
  const found = await waitFor(() => /export CELL_ADDR=(\S+) CELL_TOKEN_FILE=(\S+)/.exec(said) ?? undefined, {
    what: 'the fleet to say how it is reached',
  });
  environment = { ...environment, CELL_ADDR: found[1], CELL_TOKEN_FILE: found[2] };
  writeFileSync(join(folder, 'hello.toml'), 'name = "hello"\ntype = "batch"\ncommand = ["echo", "hello"]\n');
  expect(await run(program('cellctl'), ['job', 'run', '--yes', 'hello.toml'])).toContain('1 of 1 complete');
});

test('npm installs the programs from a folder too', { timeout: INSTALL_MS_MAX }, async (context) => {
  leaveToSoak(context);
  if (!hasHistory) return context.skip('this is no clone');
  const prefix = join(folder, 'from a folder');
  await run('npm', ['install', '--global', '--prefix', prefix, REPOSITORY]);
  expect(await run(join(prefix, 'bin/cellctl'), ['--version'])).toMatch(/^\d+\.\d+\.\d+\n$/);
});

test('an older Node is named as what is wrong', async (context) => {
  if (!hasHistory) return context.skip('this is no clone');
  const old = join(folder, 'old');
  mkdirSync(old);
  writeFileSync(join(old, 'node'), '#!/bin/sh\necho v20.1.0\n', { mode: 0o755 });
  const started = promisify(execFile)(program('cellctl'), ['--version'], {
    env: { PATH: `${old}:${process.env['PATH']}` },
  });
  const stderr = `cellctl: needs Node 24 or later, and "${old}/node" is v20.1.0\n`;
  await expect(started).rejects.toMatchObject({ code: 1, stderr });
});

const PROGRAM = `import { readFileSync } from 'node:fs';
import { type CellClient, connect, parseJobFile } from 'cell/sdk';
import { defineTask } from 'cell/tasks';

const { CELL_ADDR: address = '', CELL_TOKEN_FILE: file = '' } = process.env;
const identity = { token: readFileSync(file, 'utf8').trim() };
const client: CellClient = connect({ addresses: [address], identity, timeoutMs: 10_000 });
const parsing = parseJobFile('name = "wrong"', 'wrong.toml');
const { jobs } = await client.jobs.listJobs({});
const { attempts } = defineTask({ name: 'upper', handler: (text: string) => text.toUpperCase() });
console.log('problems' in parsing, jobs.map(({ spec }) => spec?.name).join(), attempts);
client.close();
`;

test('a program in an empty folder drives the fleet, with types', { timeout: INSTALL_MS_MAX }, async (context) => {
  if (!hasHistory) return context.skip('this is no clone');
  const app = join(folder, 'app');
  mkdirSync(app);
  writeFileSync(join(app, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(app, 'main.ts'), PROGRAM);
  // What was installed from git, which nobody has to make once more.
  const installed = join(folder, 'global/lib/node_modules/cell');
  await run('npm', ['pack', '--ignore-scripts', '--pack-destination', folder, installed]);
  const [packed = ''] = readdirSync(folder).filter((name) => name.endsWith('.tgz'));
  await run('npm', ['install', join(folder, packed), '@types/node@24'], app);
  const compiler = join(REPOSITORY, 'node_modules/.bin/tsc');
  const strictly = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2024', '--types', 'node'];
  expect(await run(compiler, [...strictly, 'main.ts'], app)).toBe('');
  expect(await run('node', ['main.ts'], app)).toBe('true hello 3\n');
});
