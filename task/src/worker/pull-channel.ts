/**
 * Asks one consumer for batches. By hand: the client's own loops stay silent after some broken connections, can't say "as many
 * as I have room for now", and take a second to say that there is nothing.
 */
import { createInbox, type Msg, type Subscription } from '@nats-io/transport-node';
import type { Queue } from '../queue/open-queue.ts';

export interface Delivery {
  readonly subject: string;
  readonly data: Uint8Array;
  /** Where to acknowledge it. */
  readonly reply: string;
  /** How often it was given to a worker, this time included. */
  readonly deliveries: number;
  /** How many more its consumer has that no worker had yet. */
  readonly pending: number;
}

interface ChannelOptions {
  readonly onDelivery: (delivery: Delivery) => void;
  /** The request is over before all came that it asked for; `reason`: why, unless there is just nothing. */
  readonly onEnd: (reason: string | undefined) => void;
}

/** A worker that got something elsewhere is still given more for as long. */
const EXPIRES_MS = 3_000;
/** Then the answer of the server got lost. */
const LATE_MS_MAX = 2_000;
/** A consumer that is at its limit does not say that there is nothing: it keeps the request until it expires. */
const AT_LIMIT_MS = 5;
const NS_PER_MS = 1_000_000;
const STATUS_HEARTBEAT = 100;
const STATUS_NOTHING = [404, 408];

export class PullChannel {
  readonly #queue: Queue;
  readonly #subject: string;
  readonly #options: ChannelOptions;
  readonly #inbox = createInbox();
  readonly #subscription: Subscription;
  #number = 0;
  /** Of the request that the server has. */
  #left = 0;
  #how: 'now' | 'wait' = 'now';
  #lostAtMs = 0;

  constructor(queue: Queue, consumer: string, options: ChannelOptions) {
    this.#queue = queue;
    this.#subject = `$JS.API.CONSUMER.MSG.NEXT.${queue.names.taskStream}.${consumer}`;
    this.#options = options;
    this.#subscription = queue.connection.subscribe(`${this.#inbox}.*`, {
      callback: (error, message) => {
        if (error === null) this.#hear(message);
      },
    });
  }

  get asks(): 'now' | 'wait' | undefined {
    return this.#left > 0 ? this.#how : undefined;
  }

  /** For up to so many: "now" what is there, "wait" also what is still to come. */
  ask(batch: number, how: 'now' | 'wait', hasLimit = false): void {
    this.#number += 1;
    this.#left = batch;
    this.#how = how;
    this.#lostAtMs = performance.now() + (how === 'wait' ? EXPIRES_MS : 0) + LATE_MS_MAX;
    const now = { batch, no_wait: true, ...(hasLimit ? { expires: AT_LIMIT_MS * NS_PER_MS } : {}) };
    const request = how === 'wait' ? { batch, expires: EXPIRES_MS * NS_PER_MS } : now;
    this.#queue.connection.publish(this.#subject, JSON.stringify(request), { reply: `${this.#inbox}.${this.#number}` });
  }

  /** To be called now and then. */
  check(): void {
    if (this.#left > 0 && performance.now() > this.#lostAtMs) this.#end(undefined);
  }

  /** After a connection broke the server has no request any more. */
  forget(): void {
    this.#left = 0;
  }

  /** What is on its way comes still. */
  stop(): void {
    this.#left = 0;
    this.#subscription.drain().catch(() => {});
  }

  #hear(message: Msg): void {
    const status = message.headers?.code ?? 0;
    if (status === 0) {
      this.#left = Math.max(0, this.#left - 1);
      this.#options.onDelivery(toDelivery(message));
    } else if (this.#left > 0 && message.subject === `${this.#inbox}.${this.#number}` && status !== STATUS_HEARTBEAT) {
      this.#end(STATUS_NOTHING.includes(status) ? undefined : message.headers?.description || `status ${status}`);
    }
  }

  #end(reason: string | undefined): void {
    this.#left = 0;
    this.#options.onEnd(reason);
  }
}

/** "$JS.ACK.STREAM.CONSUMER.DELIVERIES.SEQUENCE.SEQUENCE.TIME.PENDING"; newer servers may have two words more, behind "ACK". */
function toDelivery({ subject, data, reply = '' }: Msg): Delivery {
  const words = reply.split('.');
  const first = words.length > 9 ? 6 : 4;
  return { subject, data, reply, deliveries: Number(words[first]), pending: Number(words[first + 4]) };
}
