/**
 * Tells the servers, from a thread of its own, which batches are being worked on: handlers that block their thread for
 * minutes keep their tasks. It ends the process when one does so for longer than its timeout, since nothing else could.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { buildAuthenticator } from '@nats-io/transport-node';
import type { QueueConnection } from '../queue/connect-queue.ts';
import { SILENCE_MS_MAX } from '../queue/make-consumers.ts';

export interface SignsOfLife {
  /** Returns what ends it. */
  begin(reply: string, timeoutMs: number): () => void;
  stop(): Promise<void>;
}

const PERIOD_MS = SILENCE_MS_MAX / 5;
const STOP_MS_MAX = 2_000;
/**
 * Batches stand in memory that both threads share, since waking the other one for each would cost as much as a hundred tasks. A
 * slot has two numbers, the second at which it is too late (0: the slot is free) and the length of the subject, then the subject.
 */
const SLOT_BYTES = 512;
const SUBJECT_AT = 8;
/** Far more batches than workers hold; only what is used takes memory. */
const SLOTS_MAX = 2 ** 18;
const SECOND_MAX = 2 ** 32 - 1;

export function startSignsOfLife({ nats: connection, login }: QueueConnection): SignsOfLife {
  const { tls, servers } = login;
  const urls = [connection.getServer(), ...[servers ?? []].flat(), ...(connection.info?.connect_urls ?? [])];
  const slots = new SharedArrayBuffer(0, { maxByteLength: SLOTS_MAX * SLOT_BYTES });
  const numbers = new Uint32Array(slots);
  const free: number[] = [];
  // By its source, since programs are bundled into one file: then there is none that a thread could start from.
  const thread = new Worker(`(${saySigns.toString()})()`, {
    eval: true,
    workerData: {
      urls,
      tls: tls ?? undefined,
      periodMs: PERIOD_MS,
      slots,
      slotBytes: SLOT_BYTES,
      subjectAt: SUBJECT_AT,
    },
    // It needs little, and each worker has one.
    resourceLimits: { maxOldGenerationSizeMb: 16, maxYoungGenerationSizeMb: 2 },
  });
  const authenticator = buildAuthenticator(login);
  thread.on('message', (nonce: string) => thread.postMessage(authenticator(nonce) ?? {}));
  // The tasks go on without it, as long as none takes long.
  thread.on('error', (error) => process.emitWarning(`Cannot tell that this worker is alive: ${error.message}`));
  thread.unref();
  return {
    begin(reply, timeoutMs) {
      const at = free.pop() ?? slots.byteLength;
      if (at === slots.byteLength) slots.grow(at + SLOT_BYTES);
      const first = at / numbers.BYTES_PER_ELEMENT;
      numbers[first + 1] = Buffer.from(slots, at + SUBJECT_AT, SLOT_BYTES - SUBJECT_AT).write(reply, 'latin1');
      // The one clock that threads have in common, and that never jumps.
      const [second] = process.hrtime();
      Atomics.store(numbers, first, Math.min(SECOND_MAX, second + 1 + Math.ceil(timeoutMs / 1_000)));
      return () => {
        Atomics.store(numbers, first, 0);
        free.push(at);
      };
    },
    async stop() {
      await Promise.race([thread.terminate(), wait(STOP_MS_MAX, undefined, { ref: false })]);
    },
  };
}

/** What the thread runs: it can use nothing from outside of itself. Speaks as much of NATS's protocol as it takes. */
function saySigns(): void {
  const { connect } = process.getBuiltinModule('node:net');
  const { connect: secure } = process.getBuiltinModule('node:tls');
  const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
  const { urls, tls, periodMs, slots, slotBytes, subjectAt } = workerData as {
    readonly urls: readonly string[];
    readonly tls: object | undefined;
    readonly periodMs: number;
    readonly slots: SharedArrayBuffer;
    readonly slotBytes: number;
    readonly subjectAt: number;
  };
  const numbers = new Uint32Array(slots);
  let socket: import('node:net').Socket | undefined;
  let isReady = false;
  let tries = 0;
  let login: object | undefined;
  // Not the time of day, which may jump.
  let heardAtMs = performance.now();

  const open = () => {
    const url = urls[tries % urls.length] ?? '';
    tries += 1;
    heardAtMs = performance.now();
    const { hostname, port } = new URL(url.includes('://') ? url : `nats://${url}`);
    const host = hostname.replace(/^\[|\]$/g, '');
    const plain = connect(Number(port || 4222), host);
    let said = '';
    // Servers tell more about themselves later, in the same words.
    let isGreeted = false;
    const listen = (from: import('node:net').Socket) => {
      socket = from;
      from.on('error', () => {});
      from.on('close', () => {
        if (socket !== from) return;
        isReady = false;
        setTimeout(open, 250);
      });
      from.on('data', (data) => {
        heardAtMs = performance.now();
        said += data.toString('latin1');
        for (let end = said.indexOf('\r\n'); end >= 0; end = said.indexOf('\r\n')) {
          const line = said.slice(0, end);
          said = said.slice(end + 2);
          if (line.startsWith('INFO ') && !isGreeted) greet(from, JSON.parse(line.slice(5)) as Info);
          else if (line === 'PING') from.write('PONG\r\n');
          else if (line === 'PONG' && !isReady) {
            isReady = true;
            send();
          }
        }
      });
    };
    const greet = (from: import('node:net').Socket, info: Info) => {
      isGreeted = true;
      if (from === plain && (tls !== undefined || info.tls_required === true)) {
        plain.removeAllListeners('data');
        plain.removeAllListeners('close');
        listen(secure({ socket: plain, servername: /^[\d.:]+$/.test(host) ? '' : host, ...tls }));
      }
      // Only who has to sign something needs the other thread, which may be busy.
      if (login === undefined || info.nonce !== undefined) parentPort?.postMessage(info.nonce ?? '');
      else enter(login);
    };
    listen(plain);
  };

  const send = () => {
    const now = performance.now();
    // A connection may be cut without a word, and others would soon take the tasks.
    if (now - heardAtMs > periodMs * 2) socket?.destroy();
    else if (isReady) socket?.write('PING\r\n');
    const [second] = process.hrtime();
    for (let at = 0; at < slots.byteLength; at += slotBytes) {
      const first = at / numbers.BYTES_PER_ELEMENT;
      const until = Atomics.load(numbers, first);
      const reply = Buffer.from(slots, at + subjectAt, numbers[first + 1]).toString('latin1');
      // If it has just gone to another batch, that one needs no sign yet, and its subject may be half written.
      if (until === 0 || until !== Atomics.load(numbers, first) || !/^[!-~]+$/.test(reply)) continue;
      if (second >= until) {
        process.stderr.write('A task has blocked its process for longer than its timeout; the process ends\n');
        process.kill(process.pid, 'SIGKILL');
      }
      if (isReady) socket?.write(`PUB ${reply} 4\r\n+WPI\r\n`);
    }
  };

  const enter = (as: object) => {
    login = as;
    const options = { verbose: false, pedantic: false, lang: 'cell', version: '1', protocol: 1, ...as };
    socket?.write(`CONNECT ${JSON.stringify(options)}\r\nPING\r\n`);
  };

  parentPort?.on('message', enter);
  open();
  setInterval(send, periodMs);
}

interface Info {
  readonly nonce?: string;
  readonly tls_required?: boolean;
}
