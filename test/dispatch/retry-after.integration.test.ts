import { createPool } from 'rearguard';
import { expect, it } from 'vitest';
import { isolation } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { expectEnd, fixture, until } from '../support/pools.js';
import { solveAll } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

expectNothingLeftBehind();

const HOUR = 3_600_000;

it('starts none of the tasks that wait in the worker, and continues with other work', async () => {
  useBatchesOf(20);
  const pool = createPool(fixture('rate-limited.worker.mjs'), { size: 1, isolation: isolation() });
  const suspended = expect(solveAll(pool, ['first', HOUR, ...Array(98).fill('behind')])).rejects.toBe('enough');
  await until(pool.status$, ({ waitingRetry, queued }) => waitingRetry === 1 && queued === 98);
  expect(await pool.run('other')).toBe(3);
  await pool.terminate('enough');
  await suspended;
  expect(await expectEnd(pool)).toMatchObject({ done: 2, failed: 0, retried: 0, cancelled: 99, lostWorkers: 0 });
});
