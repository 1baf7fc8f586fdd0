import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import {
  createPool,
  type Outcome,
  type Pool,
  type PoolOptions,
  type SolveOptions,
  TaskError,
  WorkerLostError,
} from 'rearguard';
import { ReplaySubject, take, takeWhile, tap } from 'rxjs';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { RevocableTasks } from '../../src/protocol/leases.js';
import { createSharedBuffer, ThreadMemory } from '../../src/protocol/shared-memory.js';
import { type Gate, gate, sharedCells, valuesOf } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, fixture, open, type TestTask, typedFixture, until, workersIn } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

describe('fairness between streams', () => {
  expectNothingLeftBehind();

  /** Yields tasks forever. Each keeps its thread busy for `ms`. */
  function* busy(ms: number): Generator<TestTask> {
    for (;;) yield { do: 'busy', ms };
  }

  it('streams of short and long tasks get equal worker time', async () => {
    const pool = open({ queueCapacity: 64 });
    const given = { short: 0, long: 0 };
    const isOn = (): boolean => Math.min(given.short, given.long) < 600;
    const count =
      (stream: 'short' | 'long') =>
      ({ runTime }: Outcome<TestTask, unknown>): void => {
        given[stream] += runTime;
      };
    await Promise.all([
      all(outcomesOn(pool, () => busy(1)).pipe(tap(count('short')), takeWhile(isOn))),
      all(outcomesOn(pool, () => busy(40)).pipe(tap(count('long')), takeWhile(isOn))),
    ]);
    // With simple round-robin the short tasks would have had a twentieth of the time.
    expect(given.short / given.long).toBeGreaterThan(0.5);
    expect(given.short / given.long).toBeLessThan(2);
    await closed(pool);
  });

  it('a call among a stream of long tasks is next when a worker is free', async () => {
    const pool = open({ queueCapacity: 64 });
    let results = 0;
    let resolve: () => void = () => undefined;
    const started = new Promise<void>((go) => {
      resolve = go;
    });
    const stream = solveOn(pool, () => busy(20)).subscribe(() => {
      if (++results === 4) resolve();
    });
    await started;
    for (let calls = 0; calls < 5; calls++) {
      const before = results;
      expect(await pool.run({ do: 'echo', value: calls })).toBe(calls);
      // The tasks that were running, and one that was dispatched with the call.
      expect(results - before).toBeLessThanOrEqual(4);
    }
    stream.unsubscribe();
    await closed(pool);
  });

  it('an infinite stream is not starved by continuous calls', async () => {
    const pool = open({ queueCapacity: 64 });
    let isOver = false;
    const caller = async (): Promise<void> => {
      while (!isOver) await pool.run({ do: 'busy', ms: 2 });
    };
    const callers = Array.from({ length: 8 }, caller);
    let results = 0;
    await all(solveOn(pool, () => busy(2)).pipe(takeWhile(() => ++results < 100)));
    isOver = true;
    await Promise.all(callers);
    await closed(pool);
  });
});

describe('work stealing', () => {
  expectNothingLeftBehind();

  /** Time after which a loop on this thread gives up. A test timeout could not stop such a loop. */
  const TIMEOUT_MS = 15_000;

  it('a task is started or reclaimed, never both and never neither, however two threads race for it', async () => {
    const rounds = 4_000;
    const size = 4;
    const shared = createSharedBuffer() as SharedArrayBuffer;
    const revocable = new RevocableTasks(new ThreadMemory(shared));
    // The number of batches that were sent, and the last one that the worker has passed.
    const ready = new Int32Array(new SharedArrayBuffer(8));
    const begun = new Int32Array(new SharedArrayBuffer(4 * rounds * size));
    const taken = new Int32Array(rounds * size);
    const worker = new Worker(fixture('claims.worker.mjs'));
    worker.postMessage({ shared, ready, begun, rounds, size });
    await once(worker, 'online');
    const until = performance.now() + TIMEOUT_MS;
    const count = (leases: readonly number[]): void => {
      for (const lease of leases) taken[lease] = (taken[lease] as number) + 1;
    };
    try {
      for (let round = 0; round < rounds; round++) {
        while (Atomics.load(ready, 1) < round - 16)
          if (performance.now() > until) throw new Error('the worker makes no progress');
        revocable.add(round * size, size);
        Atomics.store(ready, 0, round + 1);
        count(revocable.revoke(1 + (round % 3)));
      }
      const [refused] = await once(worker, 'message');
      count(revocable.returned(refused).leases);
    } finally {
      await worker.terminate();
    }
    const wrong = [...begun.keys()].filter((lease) => (begun[lease] as number) + (taken[lease] as number) !== 1);
    expect(wrong).toEqual([]);
    // Both threads must have had some tasks, or there was no race.
    expect([begun, taken].map((which) => which.some((count) => count > 0))).toEqual([true, true]);
  });

  /** Creates tasks that count themselves at an open gate. */
  const passing = (passed: Gate, count: number): TestTask[] =>
    Array.from({ length: count }, (_, value) => ({ do: 'gate', gate: passed.cells, value }));

  function gates(): { held: Gate; passed: Gate } {
    const passed = gate();
    passed.open();
    return { held: gate(), passed };
  }

  it.each<[string, PoolOptions, SolveOptions<TestTask, unknown>]>([
    ['', {}, {}],
    [' with keys', {}, { key: ({ value }) => (value === 'held' ? value : (value as number) % 7) }],
    [' with keys and ordered results', {}, { ordered: true, key: ({ value }) => value }],
    [' with a limit', {}, { timeout: 60_000 }],
    [' with a small result buffer', { queueCapacity: 7 }, {}],
    [' of a pool that starts without workers', { size: { min: 0, max: 2 } }, {}],
  ])('tasks behind one that blocks its worker are solved by others%s', async (_name, options, how) => {
    useBatchesOf(8);
    const { held, passed } = gates();
    const pool = open(options);
    const results = all(
      solveOn(pool, [{ do: 'gate', gate: held.cells, value: 'held' }, ...passing(passed, 60)] as TestTask[], how),
    );
    // The gate of the first task opens only after the other tasks have finished.
    await passed.arrived(60);
    held.open();
    const expected = ['held', ...Array(60).keys()];
    if (how.ordered) expect(await results).toEqual(expected);
    else expect(new Set(await results)).toEqual(new Set(expected));
    expect(await closed(pool)).toMatchObject({ done: 61, retried: 0, failed: 0 });
  });

  it('tasks queued behind two blocked slots are solved by another worker', async () => {
    useBatchesOf(8);
    const { held, passed } = gates();
    const pool = open({ concurrencyPerWorker: 2, size: { min: 1, max: 2 } });
    const waiting: TestTask[] = [1, 2].map(() => ({ do: 'waitThere', gate: held.cells }));
    const results = all(solveOn(pool, [...waiting, ...passing(passed, 30)]));
    await passed.arrived(30);
    held.open();
    expect(await results).toHaveLength(32);
    await closed(pool);
  });

  it('if a worker crashes after tasks were reclaimed from it, only its running task runs again', async () => {
    useBatchesOf(8);
    const { held, passed } = gates();
    const pool = open();
    const dies: TestTask = {
      do: 'inTurn',
      turns: [
        { do: 'gateThen', gate: held.cells, next: { do: 'exit', code: 3 } },
        { do: 'echo', value: 'again' },
      ],
    };
    const results = all(solveOn(pool, [dies, ...passing(passed, 40)]));
    await passed.arrived(40);
    held.open();
    expect(new Set(await results)).toEqual(new Set(['again', ...Array(40).keys()]));
    expect(await closed(pool)).toMatchObject({ done: 41, retried: 1 });
  });

  it('workers die while tasks are reclaimed from them, and each task is solved once', async () => {
    const pool = open();
    const actions: TestTask[] = Array.from({ length: 1_000 }, (_, value) => {
      const done = { do: value % 50 === 0 ? 'busy' : 'echo', ms: 3, value };
      return value % 500 === 250 ? { do: 'inTurn', turns: [{ do: 'exit', code: 3 }, done] } : done;
    });
    const results = (await all(solveOn(pool, actions))) as number[];
    expect(results.sort((a, b) => a - b)).toEqual([...Array(1_000).keys()]);
    expect(await closed(pool)).toMatchObject({ done: 1_000, retried: 2 });
  });
});

describe('task isolation', () => {
  const upTo = (count: number): number[] => [...Array(count).keys()];
  const sorted = (values: unknown[]): number[] => (values as number[]).toSorted((a, b) => a - b);

  /** Makes rounds of calls that fill all slots, while a task blocks one worker. */
  async function passBlockedTask(pool: Pick<Pool<TestTask, unknown>, 'run'>, held: Gate): Promise<void> {
    const blocked = pool.run({ do: 'block', gate: held.cells, value: 'last' });
    await held.arrived(1);
    for (let round = 0; round < 3; round++)
      expect(await Promise.all(echoes(7).map((task) => pool.run(task)))).toEqual(upTo(7));
    held.open();
    expect(await blocked).toBe('last');
  }

  describe.each(['thread', 'process'] as const)('in a %s pool', (isolation) => {
    type TestPool = Pool<TestTask, unknown>;
    const sharedPools = new Map<number, TestPool>();
    afterAll(() => Promise.all([...sharedPools.values()].map((pool) => pool.terminate())));

    const open = (options: PoolOptions): TestPool =>
      createPool(typedFixture<TestTask, unknown>('task-isolation.worker.mjs'), { isolation, ...options });

    /** Waits until all workers are idle, and then runs enough quick tasks for the batches to grow. */
    async function warmUp(pool: TestPool, size: number): Promise<TestPool> {
      await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').length === size);
      await all(solveOn(pool, echoes(1_000)));
      for (let burst = 0; burst < 5; burst++) await Promise.all(echoes(50).map((task) => pool.run(task)));
      return pool;
    }

    /** Opens a warm pool for one test. */
    function warmPool(options: PoolOptions & { size: number }): Promise<TestPool> {
      const pool = open(options);
      onTestFinished(() => pool.terminate());
      return warmUp(pool, options.size);
    }

    /** Returns a warm pool that is shared by the tests in which no worker crashes. */
    function sharedPool(size: number): Promise<TestPool> {
      const pool = sharedPools.get(size) ?? open({ size });
      sharedPools.set(size, pool);
      return warmUp(pool, size);
    }

    function closedGate(): Gate {
      const held = gate(isolation === 'process' ? 'process' : undefined);
      onTestFinished(() => held.open());
      return held;
    }

    /** Subscribes immediately. `first(count)` resolves after that many results, and `end` resolves after all of them. */
    function watch(pool: Pool<TestTask, unknown>, tasks: TestTask[], ordered = false) {
      const seen$ = new ReplaySubject<unknown>();
      solveOn(pool, tasks, { ordered }).subscribe(seen$);
      return { first: (count: number) => all(seen$.pipe(take(count))), end: () => all(seen$) };
    }

    describe('nothing waits behind a blocked task', () => {
      it.each([false, true])('results that its worker has finished arrive (ordered: %s)', async (ordered) => {
        const pool = await sharedPool(1);
        const held = closedGate();
        const stream = watch(pool, [...echoes(10), { do: 'block', gate: held.cells, value: 10 }], ordered);
        expect(await stream.first(10)).toEqual(upTo(10));
        held.open();
        expect(await stream.end()).toEqual(upTo(11));
      });

      it('calls before and after it are answered', async () => {
        const pool = await sharedPool(2);
        const held = closedGate();
        const tasks = echoes(41).with(10, { do: 'block', gate: held.cells, value: 10 });
        const calls = tasks.map((task) => pool.run(task));
        expect(await Promise.all(calls.toSpliced(10, 1))).toEqual(upTo(41).toSpliced(10, 1));
        held.open();
        expect(await calls[10]).toBe(10);
      });

      it('calls for the other slots of its worker go to an idle one', async () => {
        await passBlockedTask(await warmPool({ size: 2, concurrencyPerWorker: 4 }), closedGate());
      });

      it('the rest of its stream is solved', async () => {
        const pool = await sharedPool(2);
        const held = closedGate();
        const stream = watch(pool, echoes(1_000).with(500, { do: 'block', gate: held.cells, value: 500 }));
        expect(sorted(await stream.first(999))).toEqual(upTo(1_000).toSpliced(500, 1));
        held.open();
        expect(sorted(await stream.end())).toEqual(upTo(1_000));
      });

      it('values that its generator has yielded arrive', async () => {
        const pool = await sharedPool(1);
        const held = closedGate();
        const values = [1, { two: 2 }, [3]];
        const stream = watch(pool, [{ do: 'yieldThenBlock', gate: held.cells, values }]);
        expect(await stream.first(3)).toEqual(values);
        held.open();
        expect(await stream.end()).toEqual(values);
      });
    });

    describe('when tasks turn slow after many quick ones', () => {
      it('every worker gets one of them', async () => {
        const pool = await warmPool({ size: 4 });
        const held = closedGate();
        const slow = upTo(12).map((at) => ({ do: 'block', gate: held.cells, value: 1_000 + at }));
        const stream = watch(pool, [...echoes(1_000), ...slow]);
        await held.arrived(4);
        held.open();
        expect(sorted(await stream.end())).toEqual(upTo(1_012));
      });

      it('only a few of them begin before a call with priority', async () => {
        const size = 2;
        const pool = await warmPool({ size });
        const turnstile = closedGate();
        const slow = upTo(60).map(() => ({ do: 'turnstile', gate: turnstile.cells, ms: 30 }));
        // A slow task proceeds only after the previous one was observed, so a busy main thread does not let extra tasks
        // through.
        const results$ = solveOn(pool, [...echoes(1_000), ...slow]).pipe(
          tap((value) => value === 'slow' && turnstile.open()),
        );
        const stream = results$.subscribe({ error: () => undefined });
        onTestFinished(() => {
          stream.unsubscribe();
          for (const _ of slow) turnstile.open();
        });
        await turnstile.arrived(size);
        const call = pool.run({ do: 'arrivals', gate: turnstile.cells }, { priority: 100 });
        turnstile.open();
        expect(await call).toBeLessThanOrEqual(3 * size);
      });
    });

    describe('a task is unaffected by failures in its batch', () => {
      it.each([false, true])('results before a failed task are delivered (ordered: %s)', async (ordered) => {
        const pool = await sharedPool(1);
        const results: unknown[] = [];
        const results$ = solveOn(pool, [...echoes(20), { do: 'throw' }, ...echoes(20)], { ordered });
        await expect(results$.forEach((value) => void results.push(value))).rejects.toBeInstanceOf(TaskError);
        expect(results).toEqual(upTo(20));
      });

      describe.each([
        ['small', 4_096, 100],
        ['large', 256 * 1_024, 20],
      ])('one crash among tasks with %s buffers to transfer fails only that task', (_, bytes, count) => {
        const fatal = count / 2;
        const withBuffers = () =>
          upTo(count).map((at) => ({
            do: at === fatal ? 'exit' : 'lastByte',
            buffer: new Uint8Array(bytes).fill(at).buffer,
          }));
        const expected = upTo(count).map((at) => (at === fatal ? 'worker lost with code 3' : at % 256));
        // Vitest cannot compare or print an error whose task holds a detached buffer.
        const textOf = (error: unknown) =>
          error instanceof WorkerLostError ? `worker lost with code ${error.exitCode}` : String(error);

        it('with transfer', async () => {
          const pool = await warmPool({ size: 2 });
          const calls = withBuffers().map((task) => pool.run(task, { transferList: [task.buffer] }).catch(textOf));
          expect(await Promise.all(calls)).toEqual(expected);
        });

        it('with transferList', async () => {
          const pool = await warmPool({ size: 2 });
          const outcomes = await all(
            outcomesOn(pool, withBuffers(), { transferList: ({ buffer }) => [buffer as ArrayBuffer] }),
          );
          const ends = outcomes
            .sort((a, b) => a.index - b.index)
            .map((outcome) => ('value' in outcome ? outcome.value : 'error' in outcome && textOf(outcome.error)));
          expect(ends).toEqual(expected);
        });
      });

      it.each(isolation === 'process' ? ['exitOnce', 'killOnce'] : ['exitOnce'])(
        'tasks that finished before a crash do not run again: %s',
        async (crash) => {
          useBatchesOf(16);
          const pool = await warmPool({ size: 1 });
          const cells = sharedCells(30, isolation);
          const tasks = upTo(30).map((value) => ({ do: value === 10 ? crash : 'count', cells, value }));
          expect(sorted(await all(solveOn(pool, tasks)))).toEqual(upTo(30));
          expect(valuesOf(cells, 30)).toEqual(Array(30).fill(1).with(10, 0));
        },
      );
    });
  });
});
