import { createPool } from 'rearguard';
import { expect, it } from 'vitest';
import { isolation } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, typedFixture } from '../support/pools.js';
import { outcomesOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

expectNothingLeftBehind();

it('a trap in the middle of a batch fails only its task, even if the teardown traps too', async () => {
  useBatchesOf(16);
  const options = { size: 1, isolation: isolation() };
  const pool = createPool(typedFixture<number | string, number>('traps.worker.mjs'), options);
  const tasks = Array.from({ length: 100 }, (_, at) => (at === 20 ? 'bad' : at));
  const outcomes = await all(outcomesOn(pool, tasks));
  await pool.close();
  expect(outcomes).toMatchObject(
    tasks.map((task, at) => ({ task, status: at === 20 ? 'failed' : 'done', attempts: 1, workerId: at > 20 ? 2 : 1 })),
  );
});
