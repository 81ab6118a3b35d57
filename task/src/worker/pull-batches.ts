/**
 * Gets batches for a worker as it has room for them, the most urgent ones first. While there is anything, it asks one lane after
 * the other for what is there. When all are empty it waits at all of them, so that a task that comes is begun at once. More may come
 * then than there is room for, since requests can't be taken back.
 */
import { LANES, type Lane } from '../queue/lanes.ts';
import { openQueue, type Queue } from '../queue/open-queue.ts';
import { type Delivery, PullChannel } from './pull-channel.ts';
import { type Turn, turnOrder } from './turn-order.ts';

export interface Puller {
  /** To be called when there may be room again. */
  look(): void;
  /** Asks for no more; `onDelivery` may be called once or twice after that. */
  stop(): void;
}

interface PullerOptions {
  /** How many batches there is room for. */
  readonly wanted: () => number;
  readonly onDelivery: (delivery: Delivery) => void;
  readonly onProblem: (reason: string) => void;
}

/** A lane that had nothing is not asked again for as long; more urgent tasks wait no longer than that. */
const EMPTY_MS = 100;
const CHECK_MS = 500;
const AGAIN_MS = 250;
const FAILED_MS = 5_000;
const PASSING_MS_MAX = 15_000;

export function pullBatches(queue: Queue, { wanted, onDelivery, onProblem }: PullerOptions): Puller {
  const { connection, limits } = queue;
  /** When it was seen last that there is nothing. */
  const emptyAtMs = new Map<Lane, number>();
  const channels = new Map(LANES.map((lane) => [lane, channelOf(lane)]));
  let turn: Turn = turnOrder([], Math.random);
  let knownLimits: unknown;
  /** Whether it waits at all of them. */
  let isWaiting = false;
  let waitsUntilMs = 0;
  let isStopped = false;
  let failsSinceMs: number | undefined;
  let isTold = false;

  function channelOf(lane: Lane): PullChannel {
    return new PullChannel(queue, lane, {
      onDelivery(delivery) {
        works();
        if (delivery.pending === 0) emptyAtMs.set(lane, performance.now());
        else emptyAtMs.delete(lane);
        turn = turnOrder(limits.lanes, Math.random);
        onDelivery(delivery);
        look();
      },
      onEnd(reason) {
        if (reason !== undefined) {
          fail(reason);
          return;
        }
        works();
        emptyAtMs.set(lane, performance.now());
        look();
      },
    });
  }

  function look(): void {
    const now = performance.now();
    if (isStopped || now < waitsUntilMs || connection.isClosed()) return;
    if (limits.all !== knownLimits) followLanes();
    const room = wanted();
    if (room <= 0) {
      isWaiting = false;
      return;
    }
    if (!isWaiting) {
      if (channels.values().some(({ asks }) => asks === 'now')) return;
      // Where it still waits from before there is nothing.
      const next = turn.lanes.find((lane) => channels.get(lane)?.asks === undefined && !isEmpty(lane, now));
      if (next !== undefined) {
        channels.get(next)?.ask(turn.isUsual ? room : 1, 'now', limits.at(next) !== undefined);
        return;
      }
      isWaiting = true;
    }
    for (const channel of channels.values()) if (channel.asks === undefined) channel.ask(room, 'wait');
  }

  /** Lanes come with limits, and go when their queue is made anew. */
  function followLanes(): void {
    knownLimits = limits.all;
    const lanes = new Set([...LANES, ...limits.lanes]);
    for (const lane of lanes) if (!channels.has(lane)) channels.set(lane, channelOf(lane));
    for (const [lane, channel] of channels) if (!lanes.has(lane) && channels.delete(lane)) channel.stop();
    turn = turnOrder(limits.lanes, Math.random);
  }

  function isEmpty(lane: Lane, now: number): boolean {
    // Asking those with a limit takes longer, and must not take all the time however many there are.
    const emptyMs = limits.at(lane) === undefined ? EMPTY_MS : EMPTY_MS * limits.all.size;
    return now - (emptyAtMs.get(lane) ?? Number.NEGATIVE_INFINITY) < emptyMs;
  }

  function works(): void {
    failsSinceMs = undefined;
    isTold = false;
  }

  /** The consumer moved, or somebody deleted it. */
  function fail(reason: string): void {
    const now = performance.now();
    failsSinceMs ??= now;
    // While servers choose another leader there is nothing to say.
    if (!isTold && now - failsSinceMs > PASSING_MS_MAX) {
      isTold = true;
      onProblem(reason);
    }
    if (now < waitsUntilMs) return;
    pause(FAILED_MS);
    openQueue(queue.server, queue.name).then(
      () => pause(AGAIN_MS),
      () => pause(FAILED_MS),
    );
  }

  function pause(durationMs: number): void {
    waitsUntilMs = performance.now() + durationMs;
  }

  function begin(): void {
    for (const channel of channels.values()) channel.forget();
    emptyAtMs.clear();
    isWaiting = false;
    waitsUntilMs = 0;
    look();
  }

  const timer = setInterval(() => {
    for (const channel of channels.values()) channel.check();
    look();
  }, CHECK_MS);
  const forget = queue.server.onReconnect(begin);
  look();
  return {
    look,
    stop() {
      isStopped = true;
      clearInterval(timer);
      forget();
      for (const channel of channels.values()) channel.stop();
    },
  };
}
