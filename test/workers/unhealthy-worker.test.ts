import { createPool, type PoolOptions, type SolveOptions } from 'rearguard';
import { describe, expect, it, onTestFinished } from 'vitest';
import { all, typedFixture } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

interface Behavior {
  /** Time until the broken worker rejects. Without it, the worker throws. */
  readonly failMs?: number;
  /** Number of results that each task streams. */
  readonly results?: number;
}

const retry = { count: 2 };
const tasks = [...Array(60).keys()];

function open(behavior: Behavior, options: PoolOptions) {
  const workerData = { ...behavior, cells: new Int32Array(new SharedArrayBuffer(8)) };
  const pool = createPool(typedFixture<number, number>('first-is-broken.worker.mjs'), {
    size: 4,
    workerData,
    ...options,
  });
  onTestFinished(() => pool.terminate());
  return pool;
}

// circuit-breaker.test.ts covers slow workers and further options in virtual time.
describe('with one broken worker of four and three attempts, no task fails', () => {
  it.each<[string, Behavior, PoolOptions, SolveOptions<number, number>]>([
    ['it throws', {}, {}, {}],
    [
      'it rejects, ordered and with concurrencyPerWorker',
      { failMs: 0 },
      { concurrencyPerWorker: 3 },
      { ordered: true },
    ],
  ])('in a stream and in calls: %s', async (_, behavior, poolOptions, options) => {
    const pool = open(behavior, poolOptions);
    const call = (task: number) =>
      pool.run(task, { retry: options.retry ?? retry, key: options.key?.(task), priority: options.priority?.(task) });
    const [streamed, called] = await Promise.all([
      all(solveOn(pool, tasks, { retry, ...options })),
      Promise.all(tasks.map(call)),
    ]);
    expect(options.ordered ? streamed : streamed.toSorted((a, b) => a - b)).toEqual(tasks);
    expect(called).toEqual(tasks);
  });

  it.each([1, 2])('in an ordered stream of generators, with concurrencyPerWorker %d', async (concurrencyPerWorker) => {
    const pool = open({ failMs: 50, results: 30 }, { queueCapacity: 8, concurrencyPerWorker });
    const some = tasks.slice(0, 20);
    const results = await all(solveOn(pool, some, { retry, ordered: true }));
    expect(results).toEqual(some.flatMap((task) => new Array(30).fill(task)));
  });
});

it('a broken worker gets every attempt if it is the only one', async () => {
  const outcomes = await all(outcomesOn(open({}, { size: 1 }), tasks, { retry }));
  expect(outcomes).toMatchObject(tasks.map(() => ({ status: 'failed', attempts: 3 })));
});
