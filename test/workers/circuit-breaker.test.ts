import { createPool, type DeadLetter, type Pool, type PoolOptions, type SolveOptions } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { lastValueFrom, toArray } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { pass, settled, wait } from '../support/fake-time.js';
import { all, typedFixture } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { spyOnWarnings } from '../support/warnings.js';

declare const WebAssembly: { readonly RuntimeError: ErrorConstructor };

const retry = { count: 2 };

describe('the circuit breaker', () => {
  type Solver = (task: number, context: Pick<TaskContext, 'workerId' | 'recycleWorker'>) => unknown;
  const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
  const fail = (error: unknown = new Error('no')): never => {
    throw error;
  };
  let started = 0;
  let warnings: string[] = [];
  let pools: Pool<number, unknown>[] = [];

  beforeEach(() => {
    vi.useFakeTimers({ now: 0 });
    [started, warnings, pools] = [0, [], []];
    spyOnWarnings().mockImplementation((warning) => void warnings.push(String(warning)));
  });

  afterEach(async () => {
    try {
      await settled(...pools.map((pool) => pool.terminate()));
      // A fake timer without a delay is due after 1 ms if another timer has set it.
      await pass(1);
      expect(vi.getTimerCount()).toBe(0);
    } finally {
      vi.useRealTimers();
      vi.restoreAllMocks();
    }
  });

  function open(solve: Solver, options: PoolOptions, setup: () => unknown = () => undefined): Pool<number, unknown> {
    const hooks = { setup: () => ++started && setup() };
    const worker = inlineWorker(solve, hooks);
    pools.push(createPool(worker, options));
    return pools.at(-1) as Pool<number, unknown>;
  }

  /** Solves the tasks from 0 up to `count`, and returns the results and the tasks that have failed. */
  async function solveAll(pool: Pool<number, unknown>, count: number, options: SolveOptions<number, unknown> = {}) {
    const letters: DeadLetter<number>[] = [];
    const deadLetters = { next: (letter: DeadLetter<number>) => void letters.push(letter) };
    const [results] = await settled(
      lastValueFrom(solveOn(pool, range(count), { ...options, deadLetters }).pipe(toArray())),
    );
    expect(results).toHaveLength(count - letters.length);
    return { results, letters, failed: letters.map(({ task }) => task) };
  }

  const firstIsBroken =
    (ms: number): Solver =>
    (task, { workerId }) =>
      workerId === 1 ? fail() : wait(ms).then(() => task);

  const SHAPES: [string, PoolOptions, SolveOptions<number, unknown>, batchSize?: number][] = [
    ['batches', {}, {}, 8],
    ['order and keys', {}, { ordered: true, key: (task) => task % 7 }],
    ['concurrencyPerWorker', { concurrencyPerWorker: 3 }, {}],
  ];

  describe('a broken worker', () => {
    it.each<(typeof SHAPES)[number]>([
      ...SHAPES,
      ['priorities', {}, { priority: (task) => task % 3 }],
      ['a delay', {}, { retry: { ...retry, delay: 5_000 } }],
      ['a rate for each key', {}, { key: (task) => task % 9, perKey: { rate: { limit: 1, interval: 30 } } }],
    ])('fails no task: %s', async (_, ofPool, ofStream, batchSize) => {
      if (batchSize) useBatchesOf(batchSize);
      const pool = open(firstIsBroken(10), { size: 4, ...ofPool });
      expect((await solveAll(pool, 60, { retry, ...ofStream })).failed).toEqual([]);
      expect(started).toBe(4);
      expect(warnings).toEqual([]);
    });

    it.each([8_000, 40_000])('fails no task while the tasks of other workers take %d ms', async (ms) => {
      expect((await solveAll(open(firstIsBroken(ms), { size: 4 }), 12, { retry })).failed).toEqual([]);
    });

    it('does not fail the first task of an ordered stream while the others wait for it', async () => {
      const solve: Solver = (_, { workerId }) => (workerId === 1 ? wait(10).then(fail) : range(20).values());
      const results$ = solveOn(open(solve, { size: 3, queueCapacity: 5 }), range(4), { retry, ordered: true });
      expect(await settled(lastValueFrom(results$.pipe(toArray())))).toEqual([range(4).flatMap(() => range(20))]);
      expect(Date.now()).toBeLessThan(1_000);
    });

    it.each([500, 8_000])('fails no task while the others take %d ms to start', async (ms) => {
      const pool = open(firstIsBroken(10), { size: 2 }, () => started > 1 && wait(ms));
      expect((await solveAll(pool, 5, { retry })).failed).toEqual([]);
    });

    it('fails no task while the other is being recycled', async () => {
      const solve: Solver = (task, context) => {
        if (context.workerId > 1) context.recycleWorker();
        return firstIsBroken(10)(task, context);
      };
      expect(
        (
          await solveAll(
            open(solve, { size: 2 }, () => wait(50)),
            10,
            { retry },
          )
        ).failed,
      ).toEqual([]);
    });

    it('gets every attempt if no other worker can start', async () => {
      const pool = open(firstIsBroken(0), { size: 4 }, () => started > 1 && fail());
      expect((await solveAll(pool, 5, { retry })).failed).toHaveLength(5);
      expect(Date.now()).toBeLessThan(1_000);
    });

    it('fails no task of a stream that has one long task for each worker', async () => {
      expect((await solveAll(open(firstIsBroken(40_000), { size: 4 }), 4, { retry })).failed).toEqual([]);
    });

    it('delays calls by 10 s in all once three have failed on it, and none after a success', async () => {
      const pool = open((task) => (task === 0 ? wait(60_000) : task === 2 || fail(Date.now())), { size: 2 });
      const failedAt = () => pool.run(1, { retry: 5 }).catch(({ cause }) => cause);
      const long = pool.run(0);
      expect(await settled(failedAt(), failedAt())).toEqual(new Array(2).fill(expect.closeTo(0, -3)));
      expect(await settled(...range(50).map(failedAt))).toEqual(new Array(50).fill(expect.closeTo(10_000, -3)));
      await settled(pool.run(2));
      expect(await settled(failedAt())).toEqual([expect.closeTo(10_000, -3)]);
      await settled(long);
    });

    it('fails at most two calls before the others wait for another worker', async () => {
      const pool = open(firstIsBroken(100), { size: 4 });
      const results = await settled(...range(60).map((task) => pool.run(task, { retry }).catch(() => 'failed')));
      expect(results.slice(6)).toEqual(range(60).slice(6));
      expect(results.filter((result) => result === 'failed').length).toBeLessThanOrEqual(2);
    });

    it('fails no task of a stream in an elastic pool of one', async () => {
      const pool = open(firstIsBroken(0), { size: { min: 1, max: 4 } }, () => wait(50));
      expect((await solveAll(pool, 1, { retry })).failed).toEqual([]);
    });
  });

  describe('a healthy worker', () => {
    it('finishes an ordered stream of generators if no spare worker can start', async () => {
      const solve: Solver = (task) => (task === 0 && Date.now() < 100 ? fail() : range(600).values());
      const pool = open(solve, { size: 1, queueCapacity: 7 }, () => started > 1 && fail());
      const results$ = solveOn(pool, range(3), { retry: { ...retry, delay: 100 }, ordered: true });
      expect(await settled(lastValueFrom(results$.pipe(toArray())))).toEqual([range(3).flatMap(() => range(600))]);
    });

    it('gets one attempt of a task that fails everywhere, while the others are free', async () => {
      const pool = open(() => fail(), { size: 3 });
      await settled(pool.waitUntilReady());
      const { letters } = await solveAll(pool, 1, { retry: 5 });
      expect(letters[0]?.history.map(({ workerId }) => workerId)).toEqual([1, 2, 3, 1, 2, 3]);
    });

    it('gets every attempt at once while the other is busy with a call', async () => {
      const pool = open((task) => (task < 0 ? wait(60_000) : fail(Date.now())), { size: 2 });
      const long = pool.run(-1);
      const [error] = await settled(pool.run(0, { retry: 3 }).catch((reason) => reason));
      expect(error).toMatchObject({ attempts: 4, cause: expect.closeTo(0, -3) });
      const { letters } = await solveAll(pool, 5, { retry });
      expect(letters.map(({ error }) => error.cause)).toEqual(new Array(5).fill(expect.closeTo(0, -3)));
      await settled(long);
    });

    it('gets all attempts but the last while the other runs a task of the same stream', async () => {
      const pool = open((task) => (task === 0 ? wait(200_000) : fail(Date.now())), { size: 2 });
      const { letters } = await solveAll(pool, 2, { retry: 3 });
      expect(letters[0]?.history.map(({ workerId, error }) => [workerId, error.cause])).toEqual([
        ...new Array(3).fill([2, expect.closeTo(0, -3)]),
        [1, expect.closeTo(200_000, -3)],
      ]);
    });

    it('gets every attempt of one call that keeps failing, whether the others are idle or busy', async () => {
      const pool = open((task) => (task < 0 ? wait(60_000) : fail(Date.now())), { size: 3 });
      const long = pool.run(-1);
      const [error] = await settled(pool.run(0, { retry: 20 }));
      expect(error).toMatchObject({ attempts: 21, cause: expect.closeTo(0, -3) });
      await settled(long);
    });

    it('gets the last attempt if the other was retired because of a stuck task', async () => {
      const solve: Solver = (task) => (task < 2 ? wait(200_000) : fail(Date.now()));
      const pool = open(solve, { size: 1, concurrencyPerWorker: 2 });
      const timeout = (task: number) => (task === 1 ? 100 : undefined);
      const shouldRetry = (_: unknown, task: number) => task === 2;
      const { letters } = await solveAll(pool, 3, { timeout, retry: { ...retry, shouldRetry } });
      expect(letters[1]).toMatchObject({ task: 2, error: { attempts: 3, cause: expect.closeTo(1_100, -3) } });
    });

    it('is joined by a spare for a last attempt while the others are paused or busy with a call', async () => {
      const solve: Solver = (task, { workerId }) => {
        if (task < 0) return wait(400_000);
        return task === 0 && workerId === 2 ? wait(100).then(() => fail()) : range(600).values();
      };
      const pool = open(solve, { size: 3, queueCapacity: 7 });
      await settled(pool.waitUntilReady());
      pool.run(-1).catch(() => undefined);
      const results$ = solveOn(pool, range(2), { retry: 1, ordered: true });
      expect(await settled(lastValueFrom(results$.pipe(toArray())))).toEqual([range(2).flatMap(() => range(600))]);
      await pass(400_000);
    });

    it('gets a retry while the other keeps emitting the results of one task', async () => {
      async function* ticks() {
        for (const tick of range(60)) yield wait(1_000).then(() => tick);
      }
      let failures = 1;
      const pool = open((task) => (task === 0 ? ticks() : failures-- > 0 ? fail() : Date.now()), { size: 2 });
      const long = lastValueFrom(solveOn(pool, [0]));
      await pass(100);
      expect(await settled(pool.run(1, { retry }), long)).toEqual([expect.closeTo(100, -3), 59]);
    });

    it('gets a retry immediately if it is the only one', async () => {
      const { letters } = await solveAll(
        open(() => fail(Date.now()), { size: 1 }),
        20,
        { retry },
      );
      expect(letters.map(({ error }) => error.cause)).toEqual(new Array(20).fill(expect.closeTo(0, -2)));
      expect(started).toBe(1);
    });
  });

  describe('a corrupt worker', () => {
    /** Task 10 corrupts its worker, on which every later task fails. */
    function corruptedBy(corrupt: (context: Parameters<Solver>[1]) => unknown): Solver {
      const corrupted = new Set<number>();
      return async (task, context) => {
        await wait(5);
        if (corrupted.has(context.workerId)) fail();
        if (task !== 10) return task;
        corrupted.add(context.workerId);
        return corrupt(context);
      };
    }
    const trap = () => fail(new WebAssembly.RuntimeError('unreachable'));

    it.each(SHAPES)('fails only the task that has trapped: %s', async (_, ofPool, ofStream, batchSize) => {
      if (batchSize) useBatchesOf(batchSize);
      const { failed } = await solveAll(open(corruptedBy(trap), { size: 1, ...ofPool }), 30, ofStream);
      expect([failed, started, warnings]).toEqual([[10], 2, []]);
    });

    it('fails only the generator that has trapped, and no result is duplicated', async () => {
      const solve = corruptedBy(trap);
      const pool = open(
        async function* (task, context) {
          yield `${task}a`;
          await solve(task, context);
          yield `${task}b`;
        },
        { size: 1, concurrencyPerWorker: 3 },
      );
      const deadLetters = { next: vi.fn() };
      const [results] = await settled(
        lastValueFrom(solveOn(pool, range(15), { ordered: true, deadLetters }).pipe(toArray())),
      );
      expect(results).toEqual(range(15).flatMap((task) => (task === 10 ? '10a' : [`${task}a`, `${task}b`])));
      expect(deadLetters.next).toHaveBeenCalledOnce();
    });

    it.each(['in a step', 'as it is closed'])(
      'results from a generator that traps after its timeout, %s',
      async (when) => {
        const solve = corruptedBy(trap);
        const pool = open(
          async function* (task, context) {
            try {
              if (task === 10) await wait(200);
              yield task === 10 && when !== 'in a step' ? task : await solve(task, context);
            } finally {
              if (task === 10 && when !== 'in a step') await solve(task, context);
            }
          },
          { size: 1 },
        );
        expect([(await solveAll(pool, 15, { timeout: 100 })).failed, started]).toEqual([[10], 2]);
      },
    );

    it('does not rerun a concurrent task that must not run twice', async () => {
      const pool = open(corruptedBy(trap), { size: 1, concurrencyPerWorker: 2 });
      expect((await solveAll(pool, 14, { maxCrashes: 1 })).failed).toEqual([10, 11]);
    });

    class LibraryError extends Error {}
    class RuntimeError extends Error {}
    it.each<[string, Parameters<typeof corruptedBy>[0], number[]]>([
      ['recycleWorker', ({ recycleWorker }) => recycleWorker(), []],
      ['recycleWorker and an error', ({ recycleWorker }) => fail(recycleWorker()), [10]],
      ['a trap as a cause', () => fail(new Error('wrapped', { cause: new WebAssembly.RuntimeError() })), [10]],
      ['a base class', () => fail(new (class Special extends LibraryError {})()), [10]],
      ['a code', () => fail(Object.assign(new Error(), { code: 'E_BROKEN' })), [10]],
      ['the name of an object', () => fail({ name: 'LibraryError' }), [10]],
      ['the code of an object', () => fail({ code: 'E_BROKEN' }), [10]],
      ['the class of an object', () => fail(new (class LibraryError {})()), [10]],
      ['the inherited name of an object', () => fail(Object.create({ name: 'LibraryError' })), [10]],
      ['an object that cannot be cloned', () => fail({ name: 'LibraryError', fail }), [10]],
      ['an object as a cause', () => fail(new Error('wrapped', { cause: { name: 'LibraryError' } })), [10]],
      ['an object among errors', () => fail(new AggregateError([{ code: 'E_BROKEN' }])), [10]],
      ['not an object with another name', () => fail({ name: 'Other' }), [10, 11, 12]],
      ['not another class with the name of a trap', () => fail(new RuntimeError()), [10, 11, 12]],
    ])('results from %s', async (_, corrupt, failed) => {
      useBatchesOf(8);
      const pool = open(corruptedBy(corrupt), { size: 1, recycle: { onErrors: ['LibraryError', 'E_BROKEN'] } });
      expect((await solveAll(pool, 13)).failed).toEqual(failed);
    });

    it.each(['text', 0, null, undefined, {}])("results from a thrown %j if onErrors has 'Error'", async (thrown) => {
      const pool = open(
        corruptedBy(() => fail(thrown)),
        { size: 1, recycle: { onErrors: ['Error'] } },
      );
      expect((await solveAll(pool, 13)).failed).toEqual([10]);
    });

    it('is replaced once its other task has finished', async () => {
      const pool = open((task) => (task === 0 ? wait(60_000) : task === 3 ? Date.now() : trap()), {
        size: 1,
        concurrencyPerWorker: 2,
      });
      const long = pool.run(0);
      await settled(pool.run(1));
      const next = pool.run(3);
      await pass(61_000);
      await long;
      expect([await next, started]).toEqual([expect.closeTo(60_000, -3), 2]);
    });
  });
});

describe('an unhealthy real worker', () => {
  interface Behavior {
    /** Time until the broken worker rejects. Without it, the worker throws. */
    readonly failMs?: number;
    /** Number of results that each task streams. */
    readonly results?: number;
  }
  const tasks = [...Array(60).keys()];

  function open(behavior: Behavior, options: PoolOptions) {
    const workerData = { ...behavior, cells: new Int32Array(new SharedArrayBuffer(8)) };
    const pool = createPool(typedFixture<number, number>('startup/first-is-broken.worker.mjs'), {
      size: 4,
      workerData,
      ...options,
    });
    onTestFinished(() => pool.terminate());
    return pool;
  }

  // The tests above cover slow workers and further options in virtual time.
  describe('with one broken worker of four and three attempts, no task fails', () => {
    it.each<[string, Behavior, PoolOptions, SolveOptions<number, number>]>([
      ['it throws', {}, {}, {}],
      [
        'it rejects, ordered and with concurrencyPerWorker',
        { failMs: 0 },
        { concurrencyPerWorker: 3 },
        { ordered: true },
      ],
    ])('in a stream: %s', async (_, behavior, poolOptions, options) => {
      const pool = open(behavior, poolOptions);
      const streamed = await all(solveOn(pool, tasks, { retry, ...options }));
      expect(options.ordered ? streamed : streamed.toSorted((a, b) => a - b)).toEqual(tasks);
    });

    it.each([1, 2])(
      'in an ordered stream of generators, with concurrencyPerWorker %d',
      async (concurrencyPerWorker) => {
        const pool = open({ failMs: 50, results: 30 }, { queueCapacity: 8, concurrencyPerWorker });
        const some = tasks.slice(0, 20);
        const results = await all(solveOn(pool, some, { retry, ordered: true }));
        expect(results).toEqual(some.flatMap((task) => new Array(30).fill(task)));
      },
    );
  });

  it('a broken worker gets every attempt if it is the only one', async () => {
    const outcomes = await all(outcomesOn(open({}, { size: 1 }), tasks, { retry }));
    expect(outcomes).toMatchObject(tasks.map(() => ({ status: 'failed', attempts: 3 })));
  });
});
