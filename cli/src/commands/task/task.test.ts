/** What people feed to tasks, and what they mistype; with a real server. */
import { type NatsServer, natsServerFile, startNatsServer } from '@cell/task/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runAlone } from '../../testing/run-cellctl.ts';

describe.skipIf(natsServerFile === undefined)('with a NATS server (scripts/fetch-nats-server)', () => {
  let server: NatsServer;
  const end = new AbortController();
  let worker: Promise<unknown>;

  beforeAll(async () => {
    server = await startNatsServer();
    worker = run(['work', 'copy', '--concurrency', '4', '--', 'cat'], undefined, end.signal);
  });
  afterAll(async () => {
    end.abort();
    await worker;
    await server.end();
  });

  const run = (words: readonly string[], input?: string | Uint8Array, signal?: AbortSignal) =>
    runAlone(['task', ...words], {
      environment: { NATS_URL: server.url },
      ...(input === undefined ? {} : { input }),
      ...(signal === undefined ? {} : { signal }),
    });

  test('lines of any file are tasks as they are, whatever ends them', async () => {
    const text = '\ufeffone\r\n\r\nthree\n\na\u2028b\nc\rd\nlast';
    const { output } = await run(['map', 'copy', '-'], text);
    expect(output).toBe('one\n\nthree\n\na\u2028b\nc\rd\nlast\n');
    expect((await run(['map', 'copy', '-'], '')).output).toBe('');
  });

  test('what is no text stays as it is', async () => {
    const bytes = new Uint8Array([99, 97, 102, 0xe9]);
    const { output } = await run(['submit', 'copy', '-', '--id', 'bytes'], bytes);
    expect(output).toBe('bytes/0\n');
    const why = async () => (await run(['why', 'copy', 'bytes/0', '--output', 'json'])).output;
    await expect.poll(why).toContain('"base64": "Y2Fm6Q=="');
  });

  test('lines may be longer than what a message takes, and so may results', async () => {
    const text = `short\n${'ä long one '.repeat(300_000)}\nlast\n`;
    expect((await run(['map', 'copy', '-'], text)).output === text).toBe(true);
    expect((await run(['submit', 'copy', '-', '--wait'], text)).output === text).toBe(true);
  });

  test('a line that is no JSON is named', async () => {
    const { exitCode, errors } = await run(['map', 'copy', '-', '--json'], '"hi"\nnope\n');
    expect(errors).toMatch(/^CELL_E_INVALID: Line 2 is no value in JSON/);
    expect(exitCode).toBe(1);
  });

  test('a mistyped queue is told, and makes none', async () => {
    expect((await run(['failed', 'cpoy'])).errors).toContain('There is no queue "cpoy"');
    expect((await run(['list'])).output).not.toContain('cpoy');
  });

  test('who waits is told that nobody works', async () => {
    const enough = new AbortController();
    const waiting = run(['submit', 'nobody', 'x', '--wait'], undefined, enough.signal);
    setTimeout(() => enough.abort(), 8_000);
    expect((await waiting).errors).toContain('Waits: no worker takes tasks of "nobody"');
  });

  test('what waits in a queue is taken out once somebody has agreed', async () => {
    await run(['submit', 'wrong', 'x', '--id', 'list']);
    expect((await run(['purge', 'wrong'])).errors).toContain('Nothing was changed. Say --yes to cancel 1 task');
    expect((await run(['purge', 'wrong', '--yes'])).errors).toBe('1 task cancelled\n');
    expect((await run(['why', 'wrong', 'list/0'])).output).toBe('Given up: It was cancelled\n');
    expect((await run(['purge', 'wrong'])).errors).toBe('Nothing waits in the queue "wrong"\n');
  });

  test('delayed tasks are counted and taken out as well, and who waits for cancelled ones is not sent to "retry"', async () => {
    await run(['submit', 'gone', 'x', '--delay', '1h']);
    expect((await run(['list'])).output).toMatch(/\ngone +0 +0 +0 +1 /);
    expect((await run(['purge', 'gone', '--yes'])).errors).toBe('1 task cancelled\n');
    const mapped = run(['map', 'gone', '-', '--id', 'two'], 'a\nb\n');
    await expect.poll(async () => (await run(['list'])).output).toMatch(/\ngone +2 /);
    await run(['purge', 'gone', '--yes']);
    expect((await mapped).errors).toMatch(/\nCancelled: 2 of 2 tasks; only a call with another id does them\n$/);
  });

  test('what a task waits for is told: its time, or others', async () => {
    await run(['submit', 'turns', 'x', '--id', 'later', '--delay', '2h']);
    expect((await run(['why', 'turns', 'later/0'])).output).toMatch(/^It waits for its time, in \d+[hd]\n$/);
    await run(['submit', 'turns', 'x', '--id', 'next']);
    const nobody = 'It is the next one, and no worker asks for one: "cellctl task work" starts one\n';
    expect((await run(['why', 'turns', 'next/0'])).output).toBe(nobody);
    await run(['submit', 'turns', 'x', '--id', 'last']);
    await run(['submit', 'turns', 'x', '--id', 'urgent', '--priority', 'high']);
    const before = 'Batches of tasks before it in its lane, "normal-few": 1, and 1 in more urgent ones\n';
    expect((await run(['why', 'turns', 'last/0'])).output).toBe(before);
    expect((await run(['submit', 'turns', 'x', '--at', 'noon'])).errors).toContain('Cannot read "noon" as a time');
    expect((await run(['submit', 'turns', 'x', '--at', '12:00', '--delay', '1h'])).errors).toContain('either');
  });

  test('a limit is set before the first task, shown with who waits, and lifted', async () => {
    const { errors, output } = await run(['limit', 'few', '1', '--namespace', 'shop']);
    expect(errors).toBe('Made the queue "few", which was not there\n');
    expect(output).toMatch(/\nshop +1 +0 +0\n$/);
    expect((await run(['limit', 'few', 'none', '--namespace', 'shpo'])).errors).toContain('"shpo" had no limit');
    const over = new AbortController();
    const working = run(['work', 'few', '--concurrency', '4', '--', 'sleep', '4'], undefined, over.signal);
    for (const id of ['one', 'two']) await run(['submit', 'few', 'x', '--id', id, '--namespace', 'shop']);
    await expect.poll(async () => (await run(['limit', 'few'])).output).toMatch(/\nshop +1 +1 +1\n$/);
    expect((await run(['why', 'few', 'two/0'])).output).toContain('"shop" has reached its limit of 1 task at a time');
    expect((await run(['limit', 'few', '0'])).errors).toContain('write 1 to 100000, or "none"');
    await run(['limit', 'few', 'none', '--namespace', 'shop']);
    expect((await run(['limit', 'few'])).output).toBe('No namespace has a limit in the queue "few"\n');
    over.abort();
    await working;
  });

  test('results are kept for as long as people say', async () => {
    const kept = await run(['keep', 'copy', '--results', '30d', '--size', '64MiB']);
    expect(kept.output).toBe('Results are kept for 30d, up to 64.0 MiB and 500000 batches\n');
    expect((await run(['keep', 'copy'])).output).toBe(kept.output);
    expect((await run(['keep', 'copy', '--size', '900TiB'])).errors).toContain('no room for 900.0 TiB of results');
    expect((await run(['keep', 'copy', '--size', '4GB'])).errors).toContain('with MiB, GiB or TiB');
  });

  test('what a program says while it works is shown to who asks', async () => {
    const over = new AbortController();
    const slow = run(['work', 'slow', '--', 'sh', '-c', 'echo "half: 50 %" >&2; sleep 5'], undefined, over.signal);
    await run(['submit', 'slow', 'x', '--id', 'film']);
    const why = async () => (await run(['why', 'slow', 'film/0'])).output;
    await expect.poll(why, { timeout: 10_000 }).toMatch(/ has been at it for \d+s: half: 50 %\n$/);
    expect((await run(['show', 'slow', 'film'])).output).toMatch(/^0 done, 1 not done.*\n\n.*\nfilm\/0 .* half: 50 % /);
    over.abort();
    await slow;
  });

  test('a queue that nobody needs can be removed, one with workers would come again', async () => {
    expect((await run(['remove', 'copy', '--yes'])).errors).toContain('1 worker would make the queue "copy" again');
    await run(['submit', 'unneeded', 'x']);
    expect((await run(['remove', 'unneeded'])).errors).toContain('delete 1 task to be done, and 0 given up');
    expect((await run(['remove', 'unneeded', '--yes'])).errors).toBe('Deleted the queue "unneeded"\n');
    expect((await run(['list'])).output).not.toContain('unneeded');
  });
});
