import { type Lane, PRIORITIES, SIZES, type Size } from '../queue/lanes.ts';

/** Of turns in which a priority or a size that is not the first one goes first: none waits for ever. */
const PRIORITY_SHARE = 1 / 8;
const SIZE_SHARE = 1 / 3;

export interface Turn {
  readonly lanes: readonly Lane[];
  /** Whether they are in the usual order; otherwise this turn is for one batch. */
  readonly isUsual: boolean;
}

/** In which order a worker asks the lanes for its next batches; `own`: those of namespaces, which take turns with "normal". */
export function turnOrder(own: readonly Lane[], random: () => number): Turn {
  const priorities = promoteOne(PRIORITIES, PRIORITY_SHARE, random);
  const sizes = promoteOne(SIZES, SIZE_SHARE, random);
  const lanes: Lane[] = priorities.flatMap((priority) => sizes.map((size) => `${priority}-${size}` as const));
  // Each gets as many turns as all the large calls without a limit, and small calls pass them.
  const first = lanes.indexOf(`normal-${sizes[0] as Size}`) + 1;
  for (const [count, lane] of own.entries()) {
    const place = Math.floor(random() * (count + 2));
    lanes.splice(first + (place > count ? count + SIZES.length - 1 : place), 0, lane);
  }
  return {
    lanes,
    isUsual: priorities === PRIORITIES && sizes === SIZES,
  };
}

function promoteOne<T>(all: readonly T[], share: number, random: () => number): readonly T[] {
  if (random() >= share) return all;
  const others = all.slice(1);
  const chosen = others[Math.floor(random() * others.length)] as T;
  return [chosen, ...all.filter((each) => each !== chosen)];
}
