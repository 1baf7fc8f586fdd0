import { createPool, TaskError, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import { expect, test } from 'vitest';
import worker from './square.worker.js';

test('in threads', async () => {
  const pool = createPool(new URL('./square.worker.js', import.meta.url), { size: 2 });
  expect(await Promise.all([1, 2, 3].map((side) => pool.run(side)))).toEqual([1, 4, 9]);
  await expect(pool.run(-1)).rejects.toThrow(TaskError);
  await pool.close();
});

test('without a thread', async () => {
  const areas$ = workerPool({ scheduler: [1, 2, 3], worker, ordered: true });
  expect(await lastValueFrom(areas$.pipe(toArray()))).toEqual([1, 4, 9]);
});
