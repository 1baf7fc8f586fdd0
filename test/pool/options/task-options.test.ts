import { OptionError, type TaskOptions, TaskTimeoutError } from 'rearguard';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { all, expectConservation, latest } from '../../support/pools.js';
import { solveAll, solveOn } from '../../support/solve-on.js';
import { finish, open } from '../../support/virtual-pool.js';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

it.each<[string, Record<string, TaskOptions>, string]>([
  [
    'a priority ranks a call among plain ones',
    { a: {}, b: {}, c: { priority: -1 }, d: { priority: 1 }, e: {} },
    'a@0 d@1 b@2 e@3 c@4',
  ],
  [
    'a priority ranks a call among calls with keys',
    { a: {}, b: { key: 1 }, c: { priority: 2 }, d: { priority: 3 }, e: { key: 'e', priority: 1 }, f: { priority: -1 } },
    'a@0 d@1 c@2 e@3 b@4 f@5',
  ],
  ['calls of one key keep their order', { a: {}, b: { key: 1 }, c: { key: 1, priority: 9 } }, 'a@0 b@1 c@2'],
])('%s', async (_name, calls, expected) => {
  const { pool, begun } = await open({ size: 1 });
  await finish(...Object.entries(calls).map(([task, options]) => pool.run(task, options)), pool.close());
  expect(begun()).toBe(expected);
  expectConservation(latest(pool.status$));
});

it('high-priority calls do not starve a stream', async () => {
  const { pool, begun } = await open({ size: 1 });
  const calls = [...'abcdefgh'].map((task) => pool.run(task, { priority: 99 }));
  await finish(...calls, pool.run('k', { key: 1 }), solveAll(pool, ['x', 'y']));
  expect(begun()).toMatch(/y.*h.*k/);
  await finish(pool.close());
});

it.each([
  ['priority', Number.NaN],
  ['onProgress', 1],
])('rejects %s: %s', async (option, given) => {
  const { pool } = await open({ size: 1 });
  await expect(pool.run('a', { [option]: given })).rejects.toThrow(`${option} must be`);
  await finish(pool.close());
});

describe('timeout as a function', () => {
  it('gives each task and each child its own timeout, or none', async () => {
    const { pool } = await open({ size: 1 });
    const limits: Record<string, number> = { a: 500, 'b>c>d!': 5000, c: 300 };
    const failed: unknown[] = [];
    const results = solveAll(pool, ['a', 'b>c>d!', 'e++++++'], {
      timeout: (task) => limits[task],
      retry: { count: 1, shouldRetry: (error) => !(error instanceof TaskTimeoutError) },
      deadLetters: { next: ({ error }) => failed.push(error) },
    });
    expect(await finish(results)).toEqual([['B>C>D!', 'E++++++', 'D!']]);
    expect(failed).toMatchObject([{ timeout: 500 }, { timeout: 300 }]);
    await finish(pool.close());
  });

  it('errors the stream if it returns an invalid duration', async () => {
    const { pool } = await open({ size: 1 });
    const [error] = await finish(all(solveOn(pool, ['a'], { timeout: () => 0 })), pool.close());
    expect(error).toBeInstanceOf(OptionError);
  });
});
