/** The program as a process of its own: what only shows with real pipes and signals. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { type FakeHandlers, makeFakeCluster, startFakeControlPlane } from '@cell/sdk/testing';
import { expect, test } from 'vitest';

const MAIN = resolve(process.env['CELL_TEST_PROGRAMS'] ?? resolve(import.meta.dirname, '../..'), 'cli/src/main.ts');

const cluster = makeFakeCluster();

function start(words: readonly string[], address: string): ChildProcess {
  const env = { ...process.env, CELL_ADDR: address, CELL_TOKEN: cluster.token };
  return spawn(process.execPath, ['--disable-warning=ExperimentalWarning', MAIN, ...words], { env, stdio: 'pipe' });
}

function startMember(handlers: FakeHandlers) {
  return startFakeControlPlane(handlers, cluster.security);
}

async function ended(child: ChildProcess): Promise<{ readonly code: number | null; readonly errors: string }> {
  let errors = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    errors += chunk.toString();
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, errors };
}

test('a reader that goes ends an endless stream quietly', async () => {
  const line = new TextEncoder().encode(`${'x'.repeat(1023)}\n`);
  const controlPlane = await startMember({
    streamLogs: async function* (_request, signal) {
      while (!signal.aborted) {
        yield { data: line };
        await new Promise((done) => {
          setImmediate(done);
        });
      }
    },
  });
  try {
    const child = start(['allocation', 'logs', '-f', 'A'], controlPlane.address);
    const end = ended(child);
    await once(child.stdout!, 'data');
    child.stdout!.destroy();
    expect(await end).toEqual({ code: 0, errors: '' });
  } finally {
    controlPlane.end();
  }
});

test('a reader in a shell that goes ends a quiet stream too, and one that stays gets the end of it', async () => {
  const controlPlane = await startMember({
    streamLogs: async function* ({ follow }, signal) {
      yield { data: new TextEncoder().encode('ready\n') };
      await new Promise((done) => {
        signal.addEventListener('abort', done);
        if (!follow) setTimeout(done, 1_000);
      });
    },
  });
  try {
    const logs = 'exec "$0" --disable-warning=ExperimentalWarning "$1" allocation logs';
    for (const line of [`(${logs} -f A) | grep -m1 ready`, `(${logs} A) | cat`]) {
      const env = { ...process.env, CELL_ADDR: controlPlane.address, CELL_TOKEN: cluster.token };
      const shell = spawn('bash', ['-c', `set -o pipefail; ${line}`, process.execPath, MAIN], { env, stdio: 'pipe' });
      expect({ line, ...(await ended(shell)) }).toEqual({ line, code: 0, errors: '' });
    }
  } finally {
    controlPlane.end();
  }
});

test.each([
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const)('%s ends it quietly with %i', async (signal, code) => {
  const controlPlane = await startMember({
    streamEvents: async function* () {
      yield { event: { index: 1n, type: 'NodeReady', time: { seconds: 1n } } };
      await new Promise(() => {});
    },
  });
  try {
    const child = start(['events', '-f'], controlPlane.address);
    const end = ended(child);
    await once(child.stdout!, 'data');
    child.kill(signal);
    expect(await end).toEqual({ code, errors: '' });
  } finally {
    controlPlane.end();
  }
});

test('Ctrl-C ends it also while it waits for the end of its input', async () => {
  const child = start(['job', 'validate', '-'], '127.0.0.1:1');
  const end = ended(child);
  // More than a pipe holds: once it has left, the program reads.
  await new Promise((done) => {
    child.stdin!.write(`#${' '.repeat(900_000)}`, done);
  });
  child.kill('SIGINT');
  expect(await end).toEqual({ code: 130, errors: '' });
});

test('output that is much more than a pipe holds arrives whole', async () => {
  const nodes = Array.from({ length: 5_000 }, (_, place) => ({ name: `node-${place}` }));
  const controlPlane = await startMember({ listNodes: () => ({ nodes }) });
  try {
    const child = start(['node', 'list', '-o', 'json'], controlPlane.address);
    const chunks: Buffer[] = [];
    child.stdout!.on('data', (chunk: Buffer) => chunks.push(chunk));
    expect(await ended(child)).toEqual({ code: 0, errors: '' });
    expect((JSON.parse(Buffer.concat(chunks).toString()) as { nodes: unknown[] }).nodes).toHaveLength(5_000);
  } finally {
    controlPlane.end();
  }
});

test('neither a home nor a current folder is needed where nothing is read from there', async (context) => {
  if (process.getuid?.() !== 0) context.skip('only root can be a user that does not exist');
  const controlPlane = await startMember({ listJobs: () => ({ jobs: [] }) });
  const { HOME: _, XDG_CONFIG_HOME: __, ...rest } = process.env;
  const env = { ...rest, CELL_ADDR: controlPlane.address, CELL_TOKEN: cluster.token };
  const run = (words: string) => {
    const there = 'folder=$(mktemp -d) && cd "$folder" && rmdir "$folder"';
    const node = `exec ${process.execPath} --disable-warning=ExperimentalWarning ${MAIN} ${words}`;
    return ended(spawn('sh', ['-c', `${there} && ${node}`], { env, uid: 54_321, stdio: 'pipe' }));
  };
  try {
    for (const words of ['version', 'help', 'completion bash', 'job list']) {
      expect({ words, ...(await run(words)) }).toEqual({ words, code: 0, errors: '' });
    }
    const gone = expect.stringMatching(/^CELL_E_FILE: The current folder was removed/);
    expect(await run('job plan web.toml')).toEqual({ code: 255, errors: gone });
    const homeless = expect.stringMatching(/^CELL_E_CONFIG: .*no home folder.* HOME/);
    expect(await run('context use prod')).toEqual({ code: 1, errors: homeless });
  } finally {
    controlPlane.end();
  }
});
