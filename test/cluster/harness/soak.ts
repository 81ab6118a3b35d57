import type { TestContext } from 'vitest';

/** For what does once more, in another way, what other tests have done, and takes long for it. */
export function leaveToSoak(context: TestContext): void {
  if (process.env['CELL_TEST_SOAK'] !== '1') context.skip('"make soak" runs it, or CELL_TEST_SOAK=1');
}
