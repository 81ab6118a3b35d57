/** What a worker does tasks with: any program, or a service. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { describe, expect, test } from 'vitest';
import type { TaskContext } from '../define-task.ts';
import { callHttp } from './call-http.ts';
import { runProgram } from './run-program.ts';

const options = { outputBytesMax: 1_000, onProblem: () => {} };
const context = (signal = new AbortController().signal): TaskContext => ({
  id: 'call/0',
  failures: 0,
  worker: 'here',
  signal,
  progress: () => {},
});
const shell = (script: string) => runProgram(['sh', '-c', script], options);

/** Whether a process is there that is no zombie. */
async function isAlive(pid: unknown): Promise<boolean> {
  return (await shell(`ps -o stat= -p ${Number(pid)} | grep -v Z || true`)('', context())) !== '';
}

describe.concurrent('a program', () => {
  test('that leaves something behind with its output open has done its task, and takes it along', async () => {
    const output = await shell('sleep 60 & echo $!')('', context());
    expect(output).toMatch(/^\d+\n$/);
    expect(await isAlive(output)).toBe(false);
  });

  test('tells how far it is by what it says last on its error output', async () => {
    const said: unknown[] = [];
    const progress = (...words: unknown[]) => void said.push(words);
    await shell(`printf 'Reading\\n' >&2; sleep 0.2; printf 'frame 9  12.5%%\\rframe 20  25 %%' >&2`)('', {
      ...context(),
      progress,
    });
    expect(said).toEqual([
      [undefined, 'Reading'],
      [0.25, 'frame 20  25 %'],
    ]);
  });

  test('that does not heed SIGTERM is killed with all that it started', async () => {
    const end = new AbortController();
    const ended = shell('trap "" TERM; sleep 60 & echo $! >&2; wait; sleep 60')('', context(end.signal));
    setTimeout(() => end.abort(), 500);
    const reason = await ended.then(String, (error: Error) => error.message);
    expect(reason).toMatch(/^"sh" ended with SIGKILL: \d+$/);
    expect(await isAlive(reason.split(' ').at(-1))).toBe(false);
  });

  test('that need not read its input, and prints what is no text', async () => {
    expect(await shell(`printf '\\377'`)('x'.repeat(500_000), context())).toEqual(new Uint8Array([255]));
  });

  test('that does not exist is no reason to take tasks', () => {
    expect(() => runProgram(['sha256summ'], options)).toThrow('Cannot run "sha256summ": PATH has no such program');
    expect(() => runProgram(['/etc/passwd'], options)).toThrow('it may not be run ("chmod +x")');
  });
});

describe.concurrent('a service', () => {
  async function serve(listener: RequestListener, port = 0) {
    const server = createServer(listener).listen(port, '127.0.0.1');
    await once(server, 'listening');
    const { port: own } = server.address() as AddressInfo;
    const end = () => {
      server.closeAllConnections();
      server.close();
    };
    return { end, port: own, url: `http://127.0.0.1:${own}/read` };
  }

  test('that is down for a while fails no task', async () => {
    // Nobody listens at the port of a connection, and nobody else can take it.
    const other = await serve(() => {});
    const holder = connect(other.port, '127.0.0.1');
    await once(holder, 'connect');
    const port = holder.localPort ?? 0;
    const problems: string[] = [];
    const handler = callHttp(`http://127.0.0.1:${port}`, { ...options, onProblem: (text) => problems.push(text) });
    const output = handler('text', context());
    await expect.poll(() => problems).toEqual([expect.stringContaining('ECONNREFUSED')]);
    await once(holder.resetAndDestroy(), 'close');
    const { end } = await serve((request, response) => void request.pipe(response), port);
    expect(await output).toBe('text');
    end();
    other.end();
  });

  test('that has moved is not asked without the input, and one that breaks off has failed', async () => {
    const { end, url } = await serve((request, response) => {
      if (request.method === 'GET') response.end('a page');
      else if (request.headers['cell-task-failures'] === '0') response.writeHead(302, { location: '/other' }).end();
      else response.writeHead(200, { 'content-length': 9 }).write('half', () => response.destroy());
    });
    const handler = callHttp(url, options);
    await expect(handler('text', context())).rejects.toThrow(
      `answered 302: the service is at "${new URL('/other', url).href}"`,
    );
    await expect(handler('text', { ...context(), failures: 1 })).rejects.toThrow('broke off after 4 bytes');
    end();
  });
});
