import { type OpenPoolOptions, OptionError, openPool, type SolveOptions } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeBatchSolver } from 'rearguard/worker';
import { afterEach, beforeEach, describe, expect, expectTypeOf, test, vi } from 'vitest';
import { all, expectConservation, latest } from '../../support/mission.js';
import { scaled } from '../../support/property-runs.js';
import { after, finish, open, wait } from './virtual-pool.js';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const initial = (task: string): string => task.charAt(0);

const rate = { limit: 2, perMs: 5000 };
const fair = { fair: true, concurrency: Number.POSITIVE_INFINITY };

describe.each(['a stream', 'calls'])('in %s', (way) => {
  const retry = { attempts: 2 };
  test.each<[string, 'key' | 'affinity' | 'id', OpenPoolOptions, string, string]>([
    ['one task of a key runs at a time by default', 'key', { size: 3, perKey: {} }, 'a1 a2 b1', 'a1@0 b1@0 a2@1'],
    [
      'concurrency limits each key',
      'key',
      { size: 4, perKey: { concurrency: 2 } },
      'a1 a2 a3 b1',
      'a1@0 a2@0 b1@0 a3@1',
    ],
    [
      'the rate is a sliding period for each key',
      'key',
      { perKey: { rate } },
      'a1 a2 a3 a4 b1',
      'a1@0 a2@1 b1@2 a3@5 a4@6',
    ],
    ['retries count against the rate', 'key', { perKey: { rate } }, 'a1 a2! a3', 'a1@0 a2!@1 a2!@5 a3@6'],
    ['keys go in order of arrival', 'key', { perKey: { concurrency: 9 } }, 'a1 a2 a3 b1', 'a1@0 a2@1 a3@2 b1@3'],
    ['fair keys take turns', 'key', { perKey: fair }, 'a1 a2 a3 b1 b2 c1', 'a1@0 b1@1 c1@2 a2@3 b2@4 a3@5'],
    [
      'a task waits for its worker while others go on',
      'affinity',
      { size: 2, patience: 9000 },
      'a1++ a2 b1',
      'a1++@0 b1@0 a2@3',
    ],
    ['any worker takes a task after patience', 'affinity', { size: 2, patience: 2000 }, 'a1+++ a2', 'a1+++@0 a2@2'],
    ['no task waits without patience', 'affinity', { size: 2, patience: 0 }, 'a1 a2', 'a1@0 a2@0'],
    [
      'a worker stays with its key, but only for patience',
      'affinity',
      { patience: 1500 },
      'a1 b1 a2 a3 a4',
      'a1@0 a2@1 a3@2 b1@3 a4@4',
    ],
    [
      'no task waits for a worker that is recycled',
      'affinity',
      { size: 2, patience: 9000, recycle: { afterTasks: 1 } },
      'a1 a2',
      'a1@0 a2@0',
    ],
    ['an id is executed once, with its retries', 'id', { size: 3 }, 'a1! a2 b1 a3', 'a1!@0 b1@0 a1!@1'],
  ])('%s', async (_promise, mark, options, list, expected) => {
    const { perKey, patience, ...crew } = options;
    const { pool, begun } = await open({ size: 1, ...(way === 'calls' ? options : crew) });
    const tasks = list.split(' ');
    pool.pause();
    const results =
      way === 'calls'
        ? Promise.all(tasks.map((task) => pool.run(task, { [mark]: initial(task), retry })))
        : all(pool.solve(tasks, { [mark]: initial, perKey, patience, retry }));
    const [values] = await finish(
      results,
      after(10, () => pool.resume()),
    );
    expect(begun()).toBe(expected);
    expect(values).toHaveLength(tasks.length);
    expectConservation(latest(pool.status$));
  });
});

describe('perKey', () => {
  test('serves a tenant with three calls beside one with very many', async () => {
    const { pool, begun } = await open({ size: 1, perKey: fair });
    for (let i = 0; i < scaled(100_000); i++) void pool.run('a', { key: 'a' });
    for (let i = 0; i < 3; i++) void pool.run('b', { key: 'b' });
    await vi.advanceTimersByTimeAsync(6500);
    expect(begun()).toBe('a@0 a@1 b@2 a@3 b@4 a@5 b@6');
  });

  test('keeps the rate of a key that has no task, without a timer', async () => {
    const { pool, begun } = await open({ size: 1, perKey: { rate: { limit: 1, perMs: 9000 } } });
    await finish(pool.run('a1', { key: 0 }));
    await finish(pool.run('a2', { key: 0 }), pool.run('b1'), pool.close());
    expect(begun()).toBe('a1@0 b1@1 a2@9');
  });

  test('counts a task that has timed out until its worker gives it up', async () => {
    const { pool, begun } = await open({ size: 2, grace: 9000 });
    await finish(pool.run('a1++', { key: 'a', timeout: 500 }), pool.run('a2', { key: 'a' }));
    expect(begun()).toBe('a1++@0 a2@3');
  });

  test('lets a key with a higher priority have more turns, and counts child tasks', async () => {
    const { pool, begun } = await open({ size: 1 });
    const priority = (task: string) => (initial(task) === 'b' ? 1.5 : 0);
    await finish(all(pool.solve(['x>a1>a2>b1>b2>b3>b4'], { key: initial, perKey: fair, priority })));
    expect(begun()).toMatch(/ b1@1 b2@2 b3@3 a1@4 b4@5 a2@6$/);
  });
});

describe('affinity', () => {
  test('spreads new keys over idle workers, and remembers them across calls and streams', async () => {
    const { pool, workers } = await open({ size: 3 });
    for (const task of ['a1', 'b1', 'c1', 'b2']) await finish(pool.run(task, { affinity: initial(task) }));
    await finish(pool.map(['c2', 'a2'], { affinity: initial }));
    expect(workers).toEqual({ a1: 1, b1: 2, c1: 3, b2: 2, c2: 3, a2: 1 });
  });

  test('leaves the idle worker to other streams while a task waits', async () => {
    const { pool, begun } = await open({ size: 2 });
    await finish(
      pool.map(['a1++', 'a2'], { affinity: initial, patience: 9000 }),
      after(1000, () => pool.run('x')),
    );
    expect(begun()).toBe('a1++@0 x@1 a2@3');
  });
});

describe('id', () => {
  test('shares a result between calls and streams, each in its order, and then forgets it', async () => {
    const { pool, begun } = await open({ size: 3 });
    const ends = await finish(pool.run('a1+', { id: 'a' }), pool.map(['a2', 'b1', 'a3'], { id: initial }));
    expect(ends).toEqual(['A1+', ['A1+', 'B1', 'A1+']]);
    await finish(pool.run('a4', { id: 'a' }));
    expect(begun()).toBe('a1+@0 b1@0 a4@2');
  });

  test('shares an error', async () => {
    const { pool } = await open({ size: 2 });
    const [error, outcomes] = await finish(pool.run('a!', { id: 'a' }), all(pool.outcomes(['a2'], { id: initial })));
    expect(outcomes).toMatchObject([{ status: 'failed', task: 'a2', attempts: 1, error }]);
  });

  test.each([
    ['the leader', 0, ['gone', 'A1+', 'A1+'], 'a1+@0'],
    ['a duplicate', 1, ['A1+', 'gone', 'A1+'], 'a1+@0'],
  ])('cancels only the call whose signal is aborted: %s', async (_which, at, expected, attempts) => {
    const { pool, begun } = await open({ size: 3 });
    const leave = new AbortController();
    void after(1000, () => leave.abort('gone'));
    const calls = ['a1+', 'a2', 'a3'].map((task, i) =>
      pool.run(task, { id: 'a', signal: i === at ? leave.signal : undefined }),
    );
    expect(await finish(...calls)).toEqual(expected);
    expect(begun()).toBe(attempts);
  });

  test('does not wait for a duplicate whose stream waits for this call', async () => {
    const { pool, begun } = await open({ size: 1 });
    const processResult = (result: string) => (result === 'A' ? pool.run('b2', { id: 'b' }) : result);
    expect(await finish(pool.map(['a', 'b1'], { id: initial, resultCapacity: 1, processResult }))).toEqual([
      ['B2', 'B2'],
    ]);
    expect(begun()).toBe('a@0 b2@1');
  });

  test('enqueues child tasks once, and shares among them too', async () => {
    const { pool, begun } = await open({ size: 2 });
    await finish(pool.map(['a>b1>b2', 'a>b1>b2'], { id: initial }));
    expect(begun()).toBe('a>b1>b2@0 b1@1');
  });

  test('fails a task that gives several results, and says why', async () => {
    const pool = openPool(
      inlineWorker<string, string>(function* (task: string) {
        yield task;
      }),
    );
    expect(String(await finish(pool.map(['a'], { id: initial })))).toMatch(/several results.*with id/);
  });
});

test('keeps the ids of named solvers apart', async () => {
  const pool = openPool(inlineWorker({ initial, count: (task: string) => task.length }), { size: 1 });
  const counts = pool.map(['ab'], { solver: 'count', id: initial });
  expectTypeOf(counts).toEqualTypeOf<Promise<number[]>>();
  const ends = await finish(counts, pool.call.initial('ab', { id: 'a' }), pool.call.count('ac', { id: 'a' }));
  expect(ends).toEqual([[2], 'a', 2]);
});

describe('a window', () => {
  function openWindows(options: OpenPoolOptions) {
    const windows: string[] = [];
    const worker = exposeBatchSolver(async (tasks: readonly string[]) => {
      windows.push(tasks.join(''));
      await wait(1000);
      if (tasks.includes('!')) throw new Error('as told');
      return [...tasks];
    });
    return { windows, pool: openPool(worker, { size: 1, window: { size: 3 }, ...options }) };
  }

  test('has an id once, also if it is split', async () => {
    const { pool, windows } = openWindows({});
    const ends = await finish(...[...'aa!!b'].map((task) => pool.run(task, { id: task })));
    expect(ends).toEqual(['a', 'a', expect.any(Error), ends[2], 'b']);
    expect(windows).toEqual(['a!b', 'a!', 'a', '!', 'b']);
  });

  test('keeps the concurrency of a key', async () => {
    const { pool, windows } = openWindows({ size: 2 });
    expect(await finish(pool.map([...'aaab'], { key: initial, perKey: { concurrency: 2 } }))).toEqual([[...'aaab']]);
    expect(windows).toEqual(['aab', 'a']);
  });

  test('soon has the task of a fair key that comes late', async () => {
    const { pool, windows } = openWindows({ perKey: fair });
    await finish(...[...'a'.repeat(60), 'b'].map((task) => pool.run(task, { key: task })));
    expect(windows.slice(0, 4).join()).toContain('b');
  });
});

describe('map', () => {
  test('returns results in the order of their tasks, and nothing for no tasks', async () => {
    const { pool } = await open({ size: 3 });
    expect(await finish(pool.map(new Set(['a++', 'b', 'c+'])), pool.map([]))).toEqual([['A++', 'B', 'C+'], []]);
  });

  test('goes on behind a slow task', async () => {
    const { pool, begun } = await open({ size: 1, concurrency: 600 });
    await finish(pool.map(['a+++', ...Array<string>(1100).fill('b')]));
    expect(begun()).toMatch(/b@1$/);
  });

  test('rejects with the first error and drops the rest, unless there are dead letters', async () => {
    const { pool, begun } = await open({ size: 1 });
    expect(await finish(pool.map(['a!', 'b', 'c']))).toMatchObject([{ name: 'TaskError', task: 'a!' }]);
    expect(begun()).not.toContain('c');
    expect(await finish(pool.map(['a!', 'b'], { deadLetters: { next: () => undefined } }))).toEqual([['B']]);
    expect(await finish(pool.map(['a'], { signal: AbortSignal.abort('gone') }))).toEqual(['gone']);
  });
});

test.each<[SolveOptions<string, string>, RegExp]>([
  [{ perKey: {} }, /^key must be a function .* perKey: got undefined/],
  [
    { key: initial, perKey: { concurrency: 0 } },
    /^perKey.concurrency must be a whole number from 1, or Infinity: got 0/,
  ],
  [{ key: initial, perKey: { rate: { limit: 1, perMs: 0 } } }, /^perKey.rate.perMs must be/],
  [{ key: initial, perKey: fair }, /^perKey.fair must be left out where results come in the order/],
  [{ patience: 5 }, /^patience must be left out where there is no affinity: got 5/],
  [{ affinity: initial, patience: -1 }, /^patience must be a number of milliseconds from 0/],
  [{ id: () => 7 as never }, /^id must return a string: got 7/],
  [{ ordered: false }, /^ordered must be left out of map/],
  [{ priority: () => 1 }, /^priority must be left out of map/],
  [{ journal: { follow: true } as never }, /^journal must be left out of map/],
])('refuses %o', async (options, message) => {
  const { pool } = await open({ size: 1 });
  const [error] = await finish(pool.map(['a'], options));
  expect(error).toBeInstanceOf(OptionError);
  expect((error as Error).message).toMatch(message);
});

test.each(['key', 'affinity', 'id'])(
  'refuses a function as the %s of a call, which only streams take',
  async (option) => {
    const { pool } = await open({ size: 1 });
    await expect(pool.run('a', { [option]: initial })).rejects.toMatchObject({ name: 'OptionError', option });
  },
);

test.each([
  ['new', (call: number) => call],
  ['known', (call: number) => call % 4],
])('an elastic pool shrinks although one call at a time comes with a %s affinity', async (_, keyOf) => {
  const { pool } = await open({ size: { min: 1, max: 4 }, idleTimeout: 10_000 });
  const calls = [0, 1, 2, 3].map((affinity) => pool.run('a', { affinity }));
  const sizes: number[] = [];
  for (let call = 0; call < 7; call++) {
    await vi.advanceTimersByTimeAsync(2000);
    sizes.push(pool.size);
    calls.push(pool.run('a', { affinity: keyOf(call) }));
  }
  expect(sizes).toEqual([4, 4, 4, 4, 4, 1, 1]);
  await finish(...calls, pool.close());
});
