import { expect, it } from 'vitest';
import { planOf } from './plan.mjs';
import { runInSubprocess } from './subprocess.mjs';

it.each([1, 2, 3, 6])(
  'accounts for every outcome of seed %i, whatever its tasks do to their workers, and leaves nothing behind',
  async (seed) => {
    const { violations, stalled } = await runInSubprocess(await planOf(seed, 500), { stallMs: 10_000 });
    expect({ violations, stalled }).toEqual({ violations: [], stalled: undefined });
  },
);

it.each(['threads', 'processes'])(
  'a pool of %s survives broken workers, outages and resizing, and ends at full size',
  async (longLived) => {
    expect((await runInSubprocess({ longLived, seed: 1 })).violations).toEqual([]);
  },
);

it('predicts the same outcomes from the same seed', async () => {
  expect(await planOf(5, 100)).toEqual(await planOf(5, 100));
});
