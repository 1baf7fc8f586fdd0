// If a function with `using` and its cleanup both throw, JavaScript wraps both errors in a `SuppressedError`.
import { createPool, mapAsync, pullFrom, RetryAfterError, type TaskError } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it } from 'vitest';
import { all, typedFixture } from '../support/pools.js';

const worker = typedFixture<object, { attempt: number; workerId: number }>('values/suppressed.worker.mjs');

const failingCleanup = (error: unknown = new Error('rollback failed')) => ({
  [Symbol.dispose]() {
    throw error;
  },
});

describe.each(['thread', 'process'] as const)('in a worker %s', (isolation) => {
  it('the message names the error of the solver, and then those of its cleanups', async () => {
    await using pool = createPool(worker, { size: 1, isolation });
    const failure = (task: object) => pool.run(task).catch((error) => error);

    const error: TaskError = await failure({ throws: 'error', cleanups: ['rollback failed'] });
    expect(error.message).toMatch(/TypeError: duplicate key 17; then its cleanup failed: Error: rollback failed$/);
    expect(error.cause).toBeInstanceOf(SuppressedError);
    expect(error.cause).toMatchObject({ suppressed: { name: 'TypeError' }, error: { message: 'rollback failed' } });

    const { message } = await failure({ throws: 'text', cleanups: ['a', 'b', 'c', 'd', 'e'] });
    expect(message).toMatch(/duplicate key 17.*: a;.*: b;.*: c;.*: d;.*: e$/);
  });

  it.each([1, 5])('a RetryAfterError is still retried if %d cleanups fail', async (count) => {
    await using pool = createPool(worker, { size: 1, isolation });
    expect(await pool.run({ throws: 'refusal', cleanups: Array(count).fill('rollback failed') })).toMatchObject({
      attempt: 2,
    });
  });

  it.each([
    ['error', 'TypeError'],
    ['object', 'BrokenLibrary'],
  ])('recycle.onErrors sees a suppressed %s', async (throws, name) => {
    await using pool = createPool(worker, { size: 1, isolation, recycle: { onErrors: [name] } });
    const before = await pool.run({});
    await expect(pool.run({ throws, cleanups: ['rollback failed'] })).rejects.toThrow('rollback failed');
    expect((await pool.run({})).workerId).not.toBe(before.workerId);
  });
});

it('a RetryAfterError of the cleanup does not hide the failure of the solver', async () => {
  await using pool = createPool(
    inlineWorker(() => {
      using _ = failingCleanup(new RetryAfterError(1));
      throw new Error('duplicate key 17');
    }),
  );
  await expect(pool.run(undefined)).rejects.toMatchObject({ attempts: 1 });
});

it('an error that suppresses itself fails its task', async () => {
  const error = new SuppressedError(new Error('rollback failed'), undefined);
  error.suppressed = error;
  await using pool = createPool(inlineWorker(() => Promise.reject(error)));
  await expect(pool.run(undefined)).rejects.toThrow('rollback failed');
});

it.each([{}, { retry: 0 }])(
  'mapAsync repeats a call whose RetryAfterError was suppressed, with %j',
  async (options) => {
    const save = mapAsync(async (row: string, { attempt }) => {
      if (attempt > 1) return row;
      using _ = failingCleanup();
      throw new RetryAfterError(1);
    }, options);
    expect(await all(pullFrom(['a', 'b']).pipe(save))).toEqual(['a', 'b']);
  },
);

it('mapAsync does not retry the suppressed error of a closed pool', async () => {
  const pool = createPool(inlineWorker((row: string) => row));
  await pool.close();
  let attempts = 0;
  const solve = async (row: string) => {
    attempts++;
    using _ = failingCleanup();
    return await pool.run(row);
  };
  await expect(all(pullFrom(['a']).pipe(mapAsync(solve, { retry: { count: 3, delay: 0 } })))).rejects.toThrow();
  expect(attempts).toBe(1);
});
