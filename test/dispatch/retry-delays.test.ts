import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type CreatePoolOptions, createPool, type Pool, type SolveOptions, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { RetryAfterError, type Solve } from 'rearguard/worker';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { countUp } from '../fixtures/shared-cells.mjs';
import { pass, settled } from '../support/fake-time.js';
import { gate } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { describeOnThreads, isolation } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import {
  all,
  anyWorker,
  closed,
  echoes,
  expectConservation,
  expectEnd,
  fixture,
  latest,
  report,
  until,
} from '../support/pools.js';
import { solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

const HOUR = 3_600_000;

describeOnThreads('the delay of a retry', () => {
  expectNothingLeftBehind();
  const throws = { do: 'throw', message: 'not yet' };
  const second = { do: 'inTurn', turns: [throws, { do: 'echo', value: 'second' }] };

  it('a task that waits for a retry does not block others, and counts as unsettled', async () => {
    const controller = new AbortController();
    const pool = openInline({ size: 1 });
    const values: unknown[] = [];
    const ended = new Promise((resolve) => {
      solveOn(pool, [second, ...echoes(10)], {
        retry: { count: 1, delay: HOUR },
        signal: controller.signal,
      }).subscribe({ next: (value) => values.push(value), error: resolve });
    });
    const status = await until(pool.status$, ({ done }) => done === 10);
    expect(status).toMatchObject({ waitingRetry: 1, queued: 0, inFlight: 0, retried: 1 });
    controller.abort('long enough');
    expect(await ended).toBe('long enough');
    expect(values).toHaveLength(10);
    expect(await closed(pool)).toMatchObject({ done: 10, cancelled: 1 });
  });

  it('close() finishes a task that waits for a retry', async () => {
    const pool = openInline();
    // The status is sampled, and may miss so short a wait.
    const waiting = gate();
    const delay = (): number => {
      countUp(waiting.cells, 1);
      return 150;
    };
    const results = all(solveOn(pool, [...echoes(5), second], { retry: { count: 1, delay } }));
    await waiting.arrived(1);
    expect(await closed(pool)).toMatchObject({ pulled: 6, done: 6, cancelled: 0, retried: 1 });
    expect(await results).toContain('second');
  });

  it('terminate() interrupts a retry delay, even when called twice', async () => {
    const pool = openInline();
    const reason = new Error('enough');
    const results = expect(all(solveOn(pool, [second], { retry: { count: 1, delay: HOUR } }))).rejects.toBe(reason);
    await until(pool.status$, ({ waitingRetry }) => waitingRetry === 1);
    await Promise.all([pool.terminate(reason), pool.terminate(new Error('once more'))]);
    await pool.terminate();
    await results;
    expect(await expectEnd(pool)).toMatchObject({ pulled: 1, cancelled: 1 });
  });

  it('drain() waits for a delayed retry, and pulls no more tasks', async () => {
    let pulled = 0;
    let returned = 0;
    const pool$ = workerPool({
      *scheduler() {
        try {
          for (;;) yield pulled++ === 0 ? second : { do: 'echo', value: pulled };
        } finally {
          returned++;
        }
      },
      worker: anyWorker,
      size: 2,
      queueCapacity: 8,
      retry: { count: 1, delay: 100 },
    });
    const ended = report(pool$);
    await until(pool$.status$, ({ retried }) => retried === 1);
    pool$.drain();
    const { results, failure, status } = await ended;
    expect(failure).toBeUndefined();
    expect(results).toHaveLength(pulled);
    expect(results).toContain('second');
    expect(status).toMatchObject({ pulled, done: pulled, retried: 1 });
    expect(returned).toBe(1);
  });

  it('a task that waits for a retry counts towards the limit on pulled tasks', async () => {
    let pulled = 0;
    const controller = new AbortController();
    const pool = openInline({ size: 1, queueCapacity: 4 });
    const ended = expect(
      all(
        solveOn(
          pool,
          function* () {
            for (;;) {
              pulled++;
              yield throws;
            }
          },
          { retry: { count: 1, delay: HOUR }, signal: controller.signal },
        ),
      ),
    ).rejects.toBe('enough');
    await until(pool.status$, ({ waitingRetry }) => waitingRetry === 5);
    expect(pulled).toBe(5);
    controller.abort('enough');
    await ended;
    expect(await closed(pool)).toMatchObject({ pulled: 5, cancelled: 5 });
  });
});

describeOnThreads('a delay that the solver requests', () => {
  /** A service that rejects the tasks with a `!` until the time 1,000. `begun` has each task with the second of its start. */
  function service() {
    const begun: string[] = [];
    const solve: Solve<string, string> = (task, { attempt }) => {
      begun.push(`${task}@${Math.floor(Date.now() / 1_000)}`);
      if (task.includes('!') && Date.now() < 1_000) throw new RetryAfterError(1_000);
      return attempt === (task.includes('!') ? 2 : 1) ? task : `attempt ${attempt}`;
    };
    return { begun, solve };
  }

  function open(solve: Solve<string, string>, options: CreatePoolOptions = {}): Pool<string, string> {
    vi.useFakeTimers({ now: 0 });
    const pool = createPool(inlineWorker(solve), { size: 1, ...options });
    onTestFinished(async () => {
      try {
        expectConservation(latest(pool.status$));
        await settled(pool.terminate());
        expect(vi.getTimerCount()).toBe(0);
      } finally {
        vi.useRealTimers();
      }
    });
    return pool;
  }

  const key = (task: string) => task[0];

  describe('RetryAfterError', () => {
    it.each<[string, CreatePoolOptions, SolveOptions<string, string>, number?]>([
      ['that wait in the queue', {}, {}],
      ['that wait in its worker', {}, {}, 10],
      ['for which its worker has capacity', { concurrencyPerWorker: 4 }, {}, 10],
      ['with priorities', {}, { priority: () => 1 }, 10],
      ['under a rate limit', { rate: { limit: 100, interval: 10 } }, {}],
      ['of an elastic pool', { size: { min: 0, max: 1 }, idleTimeout: 10 }, {}],
    ])(
      'does not count as a retry, and suspends the tasks of its stream %s, but no other stream',
      async (_which, ofPool, options, batchSize) => {
        if (batchSize) useBatchesOf(batchSize);
        const { begun, solve } = service();
        const pool = open(solve, ofPool);
        const shouldRetry = vi.fn(() => false);
        const suspended = all(solveOn(pool, ['a', 'b!', 'c', 'd'], { ...options, retry: { count: 1, shouldRetry } }));
        await pass(100);
        expect(latest(pool.status$)).toMatchObject({ done: 1, waitingRetry: 1, queued: 2, inFlight: 0, retried: 0 });
        expect(await settled(suspended, solveAll(pool, ['x']))).toEqual([['a', 'b!', 'c', 'd'], ['x']]);
        expect(begun).toEqual(['a@0', 'b!@0', 'x@0', 'b!@1', 'c@1', 'd@1']);
        expect(shouldRetry).not.toHaveBeenCalled();
      },
    );

    it.each([1, 2, Number.POSITIVE_INFINITY])(
      'suspends only its key and keeps the order, with %d tasks per key at a time',
      async (concurrency) => {
        useBatchesOf(10);
        const { begun, solve } = service();
        const tasks = ['a1!', 'b1', 'a2', 'b2', 'a3'];
        expect(await settled(solveAll(open(solve), tasks, { key, perKey: { concurrency } }))).toEqual([tasks]);
        expect(begun).toEqual(['a1!@0', 'b1@0', 'b2@0', 'a1!@1', 'a2@1', 'a3@1']);
      },
    );

    it('from a call without a key suspends all such calls, even if it is cancelled', async () => {
      const { begun, solve } = service();
      const pool = open(solve);
      await settled(pool.run('w'));
      const controller = new AbortController();
      const first = pool.run('a!', { signal: controller.signal }).catch((reason) => reason);
      await pass(100);
      controller.abort('gone');
      expect(await first).toBe('gone');
      expect(vi.getTimerCount()).toBe(0);
      await settled(pool.run('b'), pool.run('c', { priority: 1 }), pool.run('d'), pool.run('k', { key: 1 }));
      expect(begun.sort()).toEqual(['a!@0', 'b@1', 'c@1', 'd@1', 'k@0', 'w@0']);
    });

    it('from a call with a key suspends no other calls', async () => {
      const { begun, solve } = service();
      const pool = open(solve);
      const first = pool.run('a1!', { key: 'a' });
      await pass(100);
      await settled(first, pool.run('a2', { key: 'a' }), pool.run('b', { key: 'b' }), pool.run('c'), pool.run('d'));
      expect(begun.sort()).toEqual(['a1!@0', 'a1!@1', 'a2@1', 'b@0', 'c@0', 'd@0']);
    });

    it.each([0, 1])('for a key does not affect queued calls without a key, with priority %d', async (priority) => {
      const { begun, solve } = service();
      const pool = open(solve);
      await settled(pool.run('w', { priority }));
      const first = pool.run('a!', { key: 'a' });
      await pass(100);
      await settled(first, pool.run('b'));
      expect(begun).toEqual(['w@0', 'a!@0', 'b@0', 'a!@1']);
    });

    it('waits for the longest requested delay', async () => {
      const times: number[] = [];
      const pool = open(
        async (task) => {
          times.push(Date.now());
          await new Promise((resolve) => setTimeout(resolve, 10));
          if (Date.now() === 10) throw new RetryAfterError(Number(task));
          return task;
        },
        { concurrencyPerWorker: 3 },
      );
      await settled(solveAll(pool, ['100', '300', '200']));
      expect(times).toEqual([0, 0, 0, 310, 310, 310]);
    });

    it('may be a subclass, is reported, and is not confused with an error of its name', async () => {
      class Busy extends RetryAfterError {
        override readonly name = 'Busy';
      }
      const errors = [new Busy(5), Object.assign(new Error(), { name: 'RetryAfterError', delay: 5 })];
      const reported = vi.fn();
      subscribe('rearguard:task:retry', reported);
      onTestFinished(() => void unsubscribe('rearguard:task:retry', reported));
      const [error] = await settled(open(() => Promise.reject(errors.shift())).run('a'));
      expect(error).toMatchObject({ name: 'TaskError', attempts: 2, cause: { name: 'RetryAfterError' } });
      expect(reported.mock.calls).toMatchObject([[{ delay: 5, attempt: 1 }, 'rearguard:task:retry']]);
    });

    it.each([false, true])(
      'numbers its attempts, and uses up no retry (resetOnSuccess: %s)',
      async (resetOnSuccess) => {
        let calls = 0;
        const pool = open(function* (_, { attempt }) {
          if (++calls < 4) throw new RetryAfterError(10);
          yield `attempt ${attempt}`;
          throw new Error('refused');
        });
        const [seen, delay] = [vi.fn(), vi.fn((_error: unknown, _count: number) => 0)];
        const [error] = await settled(
          solveOn(pool, ['a'], { retry: { count: 2, delay, resetOnSuccess } }).forEach(seen),
        );
        expect(error).toMatchObject({ name: 'TaskError', attempts: 6 });
        expect([seen.mock.calls, delay.mock.calls.map(([, count]) => count)]).toEqual([[['attempt 4']], [1, 2]]);
      },
    );

    it('does not repeat the results that a generator has yielded', async () => {
      const pool = open(function* () {
        yield 'first';
        if (Date.now() < 100) throw new RetryAfterError(100);
        yield 'second';
      });
      expect(await settled(all(solveOn(pool, ['a'])))).toEqual([['first', 'second']]);
    });

    it.each([Number.NaN, -1, Number.POSITIVE_INFINITY, 2 ** 31, '5', undefined, null])('rejects %s', (ms) => {
      expect(() => new RetryAfterError(ms as number)).toThrow(
        /^RetryAfterError\(delay\): delay must be a non-negative number of milliseconds, up to 2147483647: got ./,
      );
    });

    describe.each([0, 2 ** 31 - 1])('thrown repeatedly with a delay of %d ms is ended by', (ms) => {
      it.each<[string, (pool: Pool<string, string>, controller: AbortController) => unknown]>([
        ['a signal', (_, controller) => controller.abort()],
        ['terminate', (pool) => pool.terminate()],
        ['a close that cancels queued tasks', (pool) => pool.close({ waiting: 'cancel' })],
      ])('%s', async (_how, end) => {
        const pool = open(() => Promise.reject(new RetryAfterError(ms)));
        const controller = new AbortController();
        const work = [
          solveAll(pool, ['a', 'b'], { signal: controller.signal }),
          pool.run('c', { signal: controller.signal }),
        ];
        const ends = Promise.allSettled(work);
        await pass(20);
        await settled(ends, Promise.resolve(end(pool, controller)));
        expect(latest(pool.status$)).toMatchObject({ cancelled: 3, failed: 0, lostWorkers: 0 });
        expect(vi.getTimerCount()).toBe(0);
      });
    });
  });

  describe('short forms', () => {
    it.each([0, 3])('retry: %d counts retries', async (retry) => {
      const pool = open(() => Promise.reject(new Error()));
      expect(await settled(pool.run('a', { retry }), solveAll(pool, ['a'], { retry }))).toMatchObject(
        Array(2).fill({ attempts: retry + 1 }),
      );
    });

    it('deadLetters may be a function, which is awaited', async () => {
      const pool = open(() => Promise.reject(new Error()));
      const deadLetters = () => new Promise((_, reject) => setTimeout(reject, 100, 'not stored'));
      expect(await settled(solveAll(pool, ['a'], { deadLetters }))).toEqual(['not stored']);
    });
  });
});

describe('a requested delay on real workers', () => {
  expectNothingLeftBehind();

  it('starts none of the tasks that wait in the worker, and continues with other work', async () => {
    useBatchesOf(20);
    const pool = createPool(fixture('dispatch/rate-limited.worker.mjs'), { size: 1, isolation: isolation() });
    const suspended = expect(solveAll(pool, ['first', HOUR, ...Array(98).fill('behind')])).rejects.toBe('enough');
    await until(pool.status$, ({ waitingRetry, queued }) => waitingRetry === 1 && queued === 98);
    expect(await pool.run('other')).toBe(3);
    await pool.terminate('enough');
    await suspended;
    expect(await expectEnd(pool)).toMatchObject({ done: 2, failed: 0, retried: 0, cancelled: 99, lostWorkers: 0 });
  });
});
