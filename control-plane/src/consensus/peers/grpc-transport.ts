import type { Clock } from '@cell/base';
import { encodeMessages, type Message, type NodeId, type SnapshotData, type Transport } from '@cell/raft';
import type { Logger } from 'pino';
import type { CellError } from '../../cell-error.ts';
import { MessageStream } from './message-stream.ts';
import type { PeerChannels, PeerSecurity } from './peer-channels.ts';
import type { PeerIdentity } from './peer-identity.ts';
import { sendSnapshot } from './send-snapshot.ts';

/**
 * After a renewal of certificates streams are made anew within so long, at random: not all at once, so that a leader
 * keeps a majority meanwhile.
 */
const RENEWAL_SPREAD_MS = 2000;

/** Bytes of entries after which a frame is closed: a frame must stay well below the size of a gRPC message. */
const FRAME_ENTRY_BYTES_MAX = 4 * 1024 * 1024;

/**
 * A message that only says how far the log is committed waits for as long: the next entries say that too, and whoever writes one
 * change after another spares all members half of their messages.
 */
const COMMIT_NOTICE_MS = 1;

export interface GrpcTransportDeps {
  readonly identity: PeerIdentity;
  readonly security: PeerSecurity;
  readonly channels: PeerChannels;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random: () => number;
  /** A peer says that this member was removed. */
  readonly onRemoved?: ((error: CellError) => void) | undefined;
}

/** Carries Raft's messages: all that one turn of the event loop has for a peer goes in one frame. */
export class GrpcTransport implements Transport {
  readonly #deps: GrpcTransportDeps;
  readonly #streams = new Map<NodeId, MessageStream>();
  readonly #queues = new Map<NodeId, Message[]>();
  readonly #notices = new Map<NodeId, Message>();
  #stopNotices: (() => void) | undefined;
  #hurried = 0;
  #onUnreachable: (peer: NodeId) => void = () => {};
  #flushDue = false;
  readonly #stops: (() => void)[];

  constructor(deps: GrpcTransportDeps) {
    this.#deps = deps;
    this.#stops = [
      deps.identity.directory.listen(() => this.#matchDirectory()),
      deps.security.onRenewal(() => this.#renew()),
    ];
    this.#matchDirectory();
  }

  /** Whom to tell about messages that were dropped. */
  reportTo(onUnreachable: (peer: NodeId) => void): void {
    this.#onUnreachable = onUnreachable;
  }

  connected(peer: NodeId): boolean {
    return this.#streams.get(peer)?.ready ?? false;
  }

  /** Why members can't be reached: sentences. */
  get problems(): readonly string[] {
    return [...this.#streams.values()].map(({ problem }) => problem).filter((problem) => problem !== '');
  }

  /** Bytes that the connection to the peer has not taken yet. */
  bufferedBytes(peer: NodeId): number {
    return this.#streams.get(peer)?.bufferedBytes ?? 0;
  }

  /** The peer has just called us. */
  peerIsUp(peer: NodeId): void {
    this.#streams.get(peer)?.peerIsUp();
  }

  send(messages: readonly Message[]): void {
    for (const message of messages) {
      const notice = this.#notices.get(message.to);
      this.#notices.delete(message.to);
      // Before entries it is left out, which to Raft is as if it was lost.
      if (notice !== undefined && message.entries.length === 0) this.#enqueue(notice);
      if (this.#canWait(message)) this.#hold(message);
      else this.#enqueue(message);
    }
  }

  /** For a change that another member waits to apply: that it is committed is told at once. */
  async hurry<T>(change: Promise<T>): Promise<T> {
    this.#hurried += 1;
    try {
      return await change;
    } finally {
      // The driver tells it a turn after it has applied it.
      setImmediate(() => {
        this.#hurried -= 1;
      });
    }
  }

  async sendSnapshot(message: Message, { content }: SnapshotData): Promise<void> {
    if (content === undefined) throw new Error('Snapshot without a known content can not be sent');
    const client = this.#deps.channels.client(message.to);
    await sendSnapshot({ client, identity: this.#deps.identity, clock: this.#deps.clock, message, content });
  }

  close(): void {
    for (const stop of this.#stops) stop();
    this.#sendNotices();
    for (const stream of this.#streams.values()) stream.close();
    this.#queues.clear();
  }

  /** Not if a frame leaves anyway, nor if the peer is to be reported as unreachable. */
  #canWait({ type, entries, to }: Message): boolean {
    const isNotice = type === 'append' && entries.length === 0;
    return isNotice && this.#hurried === 0 && !this.#queues.has(to) && this.connected(to);
  }

  #hold(notice: Message): void {
    this.#notices.set(notice.to, notice);
    this.#stopNotices?.();
    this.#stopNotices = this.#deps.clock.after(COMMIT_NOTICE_MS, () => this.#sendNotices());
  }

  #sendNotices(): void {
    this.#stopNotices?.();
    if (this.#notices.size === 0) return;
    for (const notice of this.#notices.values()) this.#enqueue(notice);
    this.#notices.clear();
    this.#flush();
  }

  #enqueue(message: Message): void {
    const queue = this.#queues.get(message.to);
    if (queue === undefined) this.#queues.set(message.to, [message]);
    else queue.push(message);
    if (this.#flushDue) return;
    this.#flushDue = true;
    queueMicrotask(() => this.#flush());
  }

  /** A stream to every other member: to new ones it is begun, to removed or moved ones it is ended. */
  #matchDirectory(): void {
    const { identity } = this.#deps;
    const { directory } = identity;
    for (const [id, stream] of this.#streams) {
      if (directory.places(id).some(({ peers }) => peers === stream.address)) continue;
      this.#streams.delete(id);
      stream.close();
    }
    for (const { id } of directory.members) {
      if (id === identity.memberId || directory.places(id).length === 0 || this.#streams.has(id)) continue;
      this.#streams.set(id, new MessageStream({ ...this.#deps, peer: id }));
    }
  }

  #renew(): void {
    const { clock, random } = this.#deps;
    for (const stream of this.#streams.values()) clock.after(random() * RENEWAL_SPREAD_MS, () => stream.renew());
  }

  #flush(): void {
    this.#flushDue = false;
    const queues = [...this.#queues];
    this.#queues.clear();
    for (const [peer, messages] of queues) {
      const stream = this.#streams.get(peer);
      // Encoding for a peer that is away would be work for nothing.
      const dropped = stream === undefined || !stream.ready || !frames(messages).every((frame) => !stream.send(frame));
      if (dropped) this.#onUnreachable(peer);
    }
  }
}

/** As few frames as the limit allows; nearly always one. Each is made when it is wanted: a full stream takes no more. */
function* frames(messages: readonly Message[]): Generator<Uint8Array> {
  let first = 0;
  let bytes = 0;
  for (const [place, message] of messages.entries()) {
    for (const entry of message.entries) bytes += entry.data.length;
    if (bytes < FRAME_ENTRY_BYTES_MAX && place < messages.length - 1) continue;
    yield encodeMessages(messages.slice(first, place + 1));
    first = place + 1;
    bytes = 0;
  }
}
