import { createPool, sharedPool, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, of, timer } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { finish, open } from '../../support/virtual-pool.js';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

it.each([
  ['inherit retry', 'a!!', {}, { name: 'TaskError', attempts: 2 }],
  ['override retry', 'a!!', { retry: 2 }, 'A!!'],
  ['switch retry off', 'a!', { retry: 0 }, { attempts: 1 }],
  ['inherit timeout', 'a+', {}, { name: 'TaskTimeoutError', timeout: 1_500, attempts: 2 }],
  ['override timeout', 'a', { timeout: 500 }, { timeout: 500 }],
  ['switch timeout off', 'a+', { timeout: Infinity }, 'A+'],
])('calls and streams %s', async (_, task, options, expected) => {
  const { pool } = await open({ size: 2, timeout: 1_500, retry: 1 });
  const outcomes = await finish(pool.run(task, options), firstValueFrom(of(task).pipe(solveWith(pool, options))));
  expect(outcomes).toMatchObject([expected, expected]);
  await finish(pool.close());
});

it('a timeout function falls back to the default', async () => {
  const { pool } = await open({ size: 2, timeout: 500 });
  const solve = (timeout?: number) => firstValueFrom(of('a').pipe(solveWith(pool, { timeout: () => timeout })));
  expect(await finish(solve(), solve(Infinity))).toMatchObject([{ timeout: 500 }, 'A']);
  await finish(pool.close());
});

it('a shared pool is reused although its retry function is created again', async () => {
  const create = () => createPool(inlineWorker(String), { size: 1, retry: { delay: () => timer(1) } });
  const pool = sharedPool('defaults', create);
  expect(sharedPool('defaults', create) === pool).toBe(true);
  await finish(pool.close());
});
