import { type CreatePoolOptions, createPool, mapAsync, type Pool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, lastValueFrom, noop, switchMap, take, timer } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { gate } from '../support/gate.js';
import { describeOnThreads } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, expectEnd, latest, open, type TestTask, until, workersIn } from '../support/pools.js';
import { outcomesOn, solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { holdTimeLimitsWhile } from '../support/time-limits.js';
import { waitUntil } from '../support/wait-for.js';

describe('cancellation', () => {
  expectNothingLeftBehind();

  it.each([
    ['cancels cooperatively', 'untilAborted'],
    ['polls context.aborted in a synchronous loop', 'spinUntilAborted'],
  ])('rejects run() with the reason of its signal, and keeps the worker where the solver %s', async (_, action) => {
    const pool = open({ size: 1, gracePeriod: 60_000 });
    const held = gate();
    const controller = new AbortController();
    const call = expect(pool.run({ do: action, gate: held.cells }, { signal: controller.signal })).rejects.toBe(
      'enough',
    );
    await held.arrived(1);
    controller.abort('enough');
    await call;
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1, attempt: 1 });
    expect(await closed(pool)).toMatchObject({ done: 1, cancelled: 1, lostWorkers: 0 });
  });

  it.each([
    ['ignores its signal', 'never'],
    ['blocks its thread', 'spin'],
  ])(
    'terminates the worker after stopTimeout if a cancelled task %s, while other tasks continue',
    async (_, action) => {
      const pool = open({ stopTimeout: 50 });
      const held = gate();
      const controller = new AbortController();
      const tasks = [{ do: action, gate: held.cells }];
      const stream = expect(all(solveOn(pool, tasks, { signal: controller.signal }))).rejects.toBe('enough');
      await held.arrived(1);
      const others = all(outcomesOn(pool, echoes(60)));
      controller.abort('enough');
      await stream;
      for (const outcome of await others) expect(outcome).toMatchObject({ status: 'done', attempts: 1 });
      expect(await others).toHaveLength(60);
      await until(pool.status$, ({ lostWorkers }) => lostWorkers === 1);
      await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').includes(3));
      // The other workers may take their time to stop.
      holdTimeLimitsWhile(() => true);
      expect(await closed(pool)).toMatchObject({ done: 60, cancelled: 1, retried: 0, lostWorkers: 1 });
    },
  );

  describeOnThreads('on threads', () => {
    it('reports every task of a stream that its signal cancelled, then errors with the reason', async () => {
      const pool = open({ size: 1, queueCapacity: 8 });
      const held = gate();
      const controller = new AbortController();
      const tasks: TestTask[] = [...echoes(3), { do: 'untilAborted', gate: held.cells }, ...echoes(5)];
      const states: string[] = [];
      const ended = new Promise((resolve) => {
        outcomesOn(pool, tasks, { signal: controller.signal }).subscribe({
          next: ({ index, status }) => (states[index] = status),
          error: resolve,
        });
      });
      await waitUntil(() => states.length === 3);
      await held.arrived(1);
      controller.abort('enough');
      expect(await ended).toBe('enough');
      expect(states).toEqual([...Array(3).fill('done'), ...Array(6).fill('cancelled')]);
      expect(await closed(pool)).toMatchObject({ pulled: 9, done: 3, cancelled: 6, lostWorkers: 0 });
    });

    it('ignores the result of a cancelled task', async () => {
      const pool = open({ size: 1 });
      const held = gate();
      const controller = new AbortController();
      const outcomes = [pool.run({ do: 'gate', gate: held.cells, value: 1 }, { signal: controller.signal })];
      const settled = Promise.allSettled(outcomes);
      await held.arrived(1);
      controller.abort('enough');
      held.open();
      expect(await settled).toEqual([{ status: 'rejected', reason: 'enough' }]);
      expect(await pool.run({ do: 'echo', value: 2 })).toBe(2);
      expect(await closed(pool)).toMatchObject({ done: 1, cancelled: 1, lostWorkers: 0 });
    });

    it('does not fail a cancelled task whose worker crashes', async () => {
      const pool = open({ size: 1 });
      const held = gate();
      const controller = new AbortController();
      const task = { do: 'onAbort', gate: held.cells, next: { do: 'exit', code: 1 } };
      const call = expect(pool.run(task, { signal: controller.signal })).rejects.toBe('enough');
      await held.arrived(1);
      controller.abort('enough');
      await call;
      expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2, attempt: 1 });
      expect(await closed(pool)).toMatchObject({ done: 1, failed: 0, cancelled: 1, lostWorkers: 1 });
    });

    it('terminate() is idempotent, and a later close() resolves', async () => {
      const pool = open({ stopTimeout: 50 });
      const held = gate();
      const reason = new Error('enough');
      const calls = ['never', 'spin'].map((action) => pool.run({ do: action, gate: held.cells }));
      await held.arrived(2);
      const stream = all(solveOn(pool, echoes(1_000)));
      const settled = Promise.allSettled([...calls, stream]);
      // On a busy machine, the tasks are pulled in several turns.
      await until(pool.status$, ({ pulled }) => pulled === 1_002);
      await Promise.all([pool.terminate(reason), pool.terminate(new Error('again')), pool.close()]);
      expect(await settled).toEqual(Array(3).fill({ status: 'rejected', reason }));
      await pool.terminate();
      await pool.close();
      expect(await expectEnd(pool)).toMatchObject({ pulled: 1_002, cancelled: 1_002 });
    });

    it('terminate() interrupts a close() that is waiting for a running task', async () => {
      const pool = open({ size: 1 });
      const held = gate();
      const reason = new Error('enough');
      const call = expect(pool.run({ do: 'untilAborted', gate: held.cells })).rejects.toBe(reason);
      await held.arrived(1);
      const closing = pool.close();
      await pool.terminate(reason);
      await closing;
      await call;
      await expectEnd(pool);
    });
  });
});

describeOnThreads('an ignored cancellation', () => {
  const FOREVER = 10_000_000;
  const CANCEL_AT = 100;

  /** A task is its duration. The solver ignores its abort signal, and returns when it started. */
  const worker = inlineWorker(async (ms: number) => {
    const startedAt = Date.now();
    await wait(ms);
    return startedAt;
  });

  async function runAndCancel(pool: Pool<number, number>, ms: number, options = {}): Promise<void> {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), CANCEL_AT);
    await expect(pool.run(ms, { ...options, signal: controller.signal })).rejects.toThrow('aborted');
  }

  const lossTime = (pool: Pool<number, number>) =>
    until(pool.quorum$, ({ members }) => members.some(({ state }) => state === 'lost')).then(() => Date.now());

  function expectSoonAfter(time: number, earliest: number): void {
    expect(time).toBeGreaterThanOrEqual(earliest);
    expect(time).toBeLessThan(earliest + 50);
  }

  describe.each([true, false])('a worker that ignores a cancellation (shared memory: %s)', (hasSharedMemory) => {
    const withPool = (options: CreatePoolOptions, use: (pool: Pool<number, number>) => Promise<void>) =>
      inVirtualTime(
        async () => {
          const pool = createPool(worker, { size: 1, ...options });
          await use(pool);
          await pool.terminate();
        },
        { hasSharedMemory },
      );

    it.each([undefined, 0, 2_000])('is replaced after `gracePeriod` (%s) if a call waits', (gracePeriod) =>
      withPool({ gracePeriod }, async (pool) => {
        await runAndCancel(pool, FOREVER);
        expectSoonAfter(await pool.run(1), CANCEL_AT + (gracePeriod ?? 250));
      }),
    );

    it.each<CreatePoolOptions>([
      {},
      { size: 2 },
      { size: { min: 0, max: 2 } },
      { concurrencyPerWorker: 3 },
      { recycle: { maxTasks: 1 } },
    ])('is replaced after switchMap, with %j', (options) =>
      withPool(options, async (pool) => {
        const results$ = timer(0, CANCEL_AT).pipe(
          take(2),
          switchMap((query) => solveOn(pool, query === 0 ? Array(20).fill(FOREVER) : [1])),
        );
        expectSoonAfter(await firstValueFrom(results$), CANCEL_AT + 250);
      }),
    );

    it('is replaced if a task was prefetched behind the cancelled one', () =>
      withPool({}, async (pool) => {
        useBatchesOf(4);
        const [, startedAt] = await Promise.all([runAndCancel(pool, FOREVER), lastValueFrom(solveOn(pool, [1]))]);
        expectSoonAfter(startedAt, CANCEL_AT + 250);
      }));

    it('is replaced if a call waits for its key, although another worker is idle', () =>
      withPool({ size: 2 }, async (pool) => {
        await runAndCancel(pool, FOREVER, { key: 'a' });
        expectSoonAfter(await pool.run(1, { key: 'a' }), CANCEL_AT + 250);
      }));

    it('is replaced immediately if work arrives after the grace period', () =>
      withPool({}, async (pool) => {
        await runAndCancel(pool, FOREVER);
        await wait(2_000);
        expectSoonAfter(await pool.run(1), CANCEL_AT + 2_000);
      }));

    it('has until `stopTimeout` while other workers keep up', () =>
      withPool({ size: 2, stopTimeout: 3_000 }, async (pool) => {
        await runAndCancel(pool, FOREVER);
        await pool.run(1_000);
        expectSoonAfter(await lossTime(pool), CANCEL_AT + 3_000);
      }));

    it('is still held to the `timeout` of the task', () =>
      withPool({ gracePeriod: 200 }, async (pool) => {
        await runAndCancel(pool, FOREVER, { timeout: 500 });
        expectSoonAfter(await lossTime(pool), 500 + 200);
      }));

    it('is kept if the task ends within the grace period', () =>
      withPool({}, async (pool) => {
        await runAndCancel(pool, 300);
        expectSoonAfter(await pool.run(1_000), 300);
        expect(latest(pool.status$).lostWorkers).toBe(0);
      }));

    it('is kept while it makes progress with other tasks', () =>
      withPool({ concurrencyPerWorker: 2 }, async (pool) => {
        await Promise.all([runAndCancel(pool, 2_000), solveAll(pool, Array(10).fill(400))]);
        expect(latest(pool.status$).lostWorkers).toBe(0);
      }));
  });

  it.each<[CreatePoolOptions, number]>([
    [{}, 2_000],
    [{ gracePeriod: 300 }, 300],
    [{ stopTimeout: 1_000 }, 1_000],
  ])('after a setup of 2 s, with %j, delays a call for %i ms before its worker is replaced', (options, graceMs) =>
    inVirtualTime(async () => {
      await wait(500);
      const slow = inlineWorker((ms: number) => wait(ms).then(() => ms), { setup: () => wait(2_000) });
      const pool = createPool(slow, { size: 1, ...options });
      await pool.waitUntilReady();
      await runAndCancel(pool, FOREVER);
      const cancelledAt = Date.now();
      const [lostAt] = await Promise.all([lossTime(pool), pool.run(1)]);
      expectSoonAfter(lostAt, cancelledAt + graceMs);
      await pool.terminate();
    }),
  );

  it('of a prefetched task does not interrupt the task that blocks its worker', () =>
    inVirtualTime(
      async () => {
        useBatchesOf(4);
        const started: number[] = [];
        const blocked = inlineWorker(
          (ms: number) => {
            started.push(ms);
            return wait(ms);
          },
          {},
          // Like a blocked thread, the worker reads no further message once it has the two tasks.
          { faults: [{ worker: 1, direction: 'to-worker', frame: 3, do: 'delay', duration: 4_900 }] },
        );
        const pool = createPool(blocked, { size: 1, stopTimeout: 1_000 });
        const ahead = all(solveOn(pool, [5_000]));
        const behind = solveOn(pool, [1]).subscribe();
        // After a longer wait, or with shared memory, the pool would first try to take the task back.
        await wait(1);
        behind.unsubscribe();
        await ahead;
        await pool.close();
        expect(started).toEqual([5_000]);
        expect(latest(pool.status$)).toMatchObject({ done: 1, cancelled: 1, lostWorkers: 0 });
      },
      { hasSharedMemory: false },
    ));

  it.each(['unsubscribing', 'aborting'])('%s starts no queued task of a paused stream', (how) =>
    inVirtualTime(async () => {
      let started = 0;
      const pool = createPool(
        inlineWorker((_task: number) => ++started),
        { size: 1, queueCapacity: 3 },
      );
      const controller = new AbortController();
      const subscription = solveOn(pool, Array(100).fill(0), { signal: controller.signal })
        .pipe(mapAsync(() => wait(10 * CANCEL_AT)))
        .subscribe({ error: noop });
      await wait(CANCEL_AT);
      const before = started;
      if (how === 'aborting') controller.abort();
      else subscription.unsubscribe();
      await wait(20 * CANCEL_AT);
      await pool.close();
      expect(started).toBe(before);
    }),
  );
});
