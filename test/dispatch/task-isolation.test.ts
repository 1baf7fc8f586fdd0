import { createPool, type Pool, type PoolOptions, TaskError, WorkerLostError } from 'rearguard';
import { ReplaySubject, take, tap } from 'rxjs';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Gate, gate, sharedCells, valuesOf } from '../support/gate.js';
import { all, echoes, type TestTask, typedFixture, until, workersIn } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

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
    createPool(typedFixture<TestTask, unknown>('dispatch/task-isolation.worker.mjs'), { isolation, ...options });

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
