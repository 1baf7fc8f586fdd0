import { createPool, TeardownError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { anyWorker, runPool } from '../support/pools.js';

expectNothingLeftBehind();

const tasks = [
  { do: 'echo', value: 1 },
  { do: 'echo', value: 2 },
];

it('delivers every result, then errors when a teardown throws', async () => {
  const { results, failure } = await runPool(tasks, { workerData: { failTeardown: true } });
  expect(results.sort()).toEqual([1, 2]);
  expect(failure?.error).toBeInstanceOf(TeardownError);
  expect(failure?.error).toMatchObject({ cause: { message: 'no way to close' } });
});

it('delivers every result, then errors when a worker exits in its teardown', async () => {
  const { results, failure } = await runPool(tasks, { size: 1, workerData: { exitInTeardown: true } });
  expect(results.sort()).toEqual([1, 2]);
  expect(failure?.error).toBeInstanceOf(TeardownError);
  expect((failure?.error as Error | undefined)?.message).toContain('exited with code 5');
});

it('rejects close() when a teardown throws, with every thread gone', async () => {
  const pool = createPool(anyWorker, { size: 2, workerData: { failTeardown: true } });
  expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
  await expect(pool.close()).rejects.toBeInstanceOf(TeardownError);
});

it('delivers every result, then errors with the cause when a teardown leaves an error uncaught', async () => {
  const teardown = { do: 'uncaught', message: 'in the last moment' };
  const { results, failure } = await runPool(tasks, { size: 1, workerData: { teardown } });
  expect(results.sort()).toEqual([1, 2]);
  expect(failure?.error).toBeInstanceOf(TeardownError);
  expect(failure?.error).toMatchObject({ cause: { message: 'in the last moment' } });
});

it.each([
  ['never ends', { do: 'never' }],
  ['blocks its thread', { do: 'spin' }],
])('terminates a worker whose teardown %s', async (_, teardown) => {
  const { results, status } = await runPool(tasks, { size: 1, stopTimeout: 50, workerData: { teardown } });
  expect(results.sort()).toEqual([1, 2]);
  expect(status).toMatchObject({ done: 2 });
});
