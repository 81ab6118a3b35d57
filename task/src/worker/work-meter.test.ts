import { expect, test } from 'vitest';
import type { HeldBatch } from './held-batch.ts';
import { WorkMeter } from './work-meter.ts';

const batch = (begun: number, takenMs: number) => ({ begun, takenMs }) as HeldBatch;

test.each([1, 40, 60, 1_000, 60_000])(
  'with tasks of %i ms a worker asks for none that it would hand back',
  (taskMs) => {
    const meter = new WorkMeter(100);
    meter.measure(batch(1, taskMs));
    const busy = { free: 0, waiting: 0 };
    expect(meter.wanted(busy) > 0).toBe(!meter.isFull(busy));
  },
);

test('what is only handed on does not make tasks seem short', () => {
  const meter = new WorkMeter(4);
  meter.measure(batch(1, 60_000));
  for (let count = 0; count < 100; count += 1) meter.measure(batch(0, 0));
  expect(meter.isFull({ free: 0, waiting: 0 })).toBe(true);
});
