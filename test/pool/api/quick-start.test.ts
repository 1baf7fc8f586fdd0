import { createPool } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { typedFixture } from '../../support/pools.js';

expectNothingLeftBehind();

it('a worker that solves tasks loads neither node:perf_hooks nor node:v8', async () => {
  const pool = createPool(typedFixture<number, string[]>('loaded-modules.worker.mjs'), { size: 1 });
  await pool.run(1);
  const loaded = await pool.run(2);
  await pool.close();
  expect(loaded.filter((name) => /perf|v8/.test(name))).toEqual([]);
});
