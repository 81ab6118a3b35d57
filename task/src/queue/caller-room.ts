import { type SendOptions, untilStored } from './until-stored.ts';

/** Of a queue, which workers need. */
const RESERVE = 1 / 8;
/** Others send as well: after so much of what is left it looks again. */
const SHARE = 1 / 8;
/** Of a message, besides its data: what it takes of the servers' memory counts too. */
const REST_BYTES = 2_048;
/** Even of a large message, unless the queue really is full. */
const MESSAGE_BYTES_MAX = 2 ** 20;
const LOOK_MS_MIN = 250;

export interface Fill {
  readonly bytes: number;
  /** Below 1 there is no limit. */
  readonly bytesMax: number;
}

/**
 * How much callers may put into a queue. They leave some of it free, since a worker can take out a batch with failures only
 * after it has put in what is to be tried again: a queue that is full to the brim would never move again.
 */
export class CallerRoom {
  readonly #readFill: () => Promise<Fill>;
  #leftBytes = 0;
  /** On their way: the queue may not have them yet. */
  #sentBytes = 0;
  #looking: Promise<void> | undefined;
  #lookedAtMs = Number.NEGATIVE_INFINITY;

  constructor(readFill: () => Promise<Fill>) {
    this.#readFill = readFill;
  }

  /** Sends a message with so much data once there is room for it. */
  async send(dataBytes: number, options: SendOptions, send: () => Promise<void>): Promise<void> {
    const bytes = dataBytes + REST_BYTES;
    await this.#take(bytes, options);
    this.#sentBytes += bytes;
    try {
      await send();
    } finally {
      this.#sentBytes -= bytes;
    }
  }

  async #take(bytes: number, options: SendOptions): Promise<void> {
    await untilStored(options, async () => {
      if (this.#leftBytes < bytes && performance.now() - this.#lookedAtMs >= LOOK_MS_MIN) {
        this.#looking ??= this.#look().finally(() => {
          this.#looking = undefined;
        });
        await this.#looking;
      }
      if (this.#leftBytes < bytes) throw new Error('the queue is full');
      this.#leftBytes -= bytes;
    });
  }

  async #look(): Promise<void> {
    const { bytes, bytesMax } = await this.#readFill();
    this.#lookedAtMs = performance.now();
    const usable = bytesMax < 1 ? Number.POSITIVE_INFINITY : bytesMax * (1 - RESERVE);
    const free = Math.max(0, usable - bytes - this.#sentBytes);
    this.#leftBytes = Math.max(free * SHARE, Math.min(free, MESSAGE_BYTES_MAX + REST_BYTES));
  }
}
