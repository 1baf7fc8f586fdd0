import {
  createPool,
  drainOnSignals,
  fromDemand,
  mapAsync,
  type Outcome,
  PoolClosedError,
  pullFrom,
  type Scheduler,
  solveWith,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { asyncScheduler, concat, NEVER, type Observable, of, range, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { withFrozenClock } from '../support/fake-time.js';
import { FAIL_IF_INTERRUPTED } from '../support/pipes.js';
import { emitSignal } from '../support/signals.js';
import { iterateOn, outcomesOn, solveAll, solveOn } from '../support/solve-on.js';

describe('incomplete streams', () => {
  const twice = inlineWorker((n: number) => n * 2);
  const pool = (options = {}) => createPool(twice, { size: 2, queueCapacity: 20, ...options });
  type Doubles = ReturnType<typeof pool>;

  interface Report {
    readonly results: unknown[];
    /** The error that the stream ended with, or undefined if it completed. */
    readonly error: unknown;
  }

  /** Takes results and calls `enough` on the 30th. */
  function taken(values$: Observable<unknown>, enough: () => unknown = () => undefined): Promise<Report> {
    const results: unknown[] = [];
    return new Promise((resolve) => {
      values$.subscribe({
        next: (value) => {
          if (results.push(value) === 30) enough();
        },
        error: (error) => resolve({ results, error }),
        complete: () => resolve({ results, error: undefined }),
      });
    });
  }

  async function read(values: AsyncIterable<unknown>, enough: () => unknown): Promise<Report> {
    const results: unknown[] = [];
    try {
      for await (const value of values) if (results.push(value) === 30) enough();
      return { results, error: undefined };
    } catch (error) {
      return { results, error };
    }
  }

  function* numbers(count: number): Generator<number> {
    for (let n = 1; n <= count; n++) yield n;
  }

  describe('a pool that is closed while a stream is active', () => {
    const ways: Record<string, (own: Doubles, enough: () => unknown) => Promise<Report>> = {
      solve: (own, enough) => taken(solveOn(own, numbers(5_000), FAIL_IF_INTERRUPTED), enough),
      outcomes: (own, enough) => taken(outcomesOn(own, numbers(5_000), FAIL_IF_INTERRUPTED), enough),
      iterate: (own, enough) => read(iterateOn(own, numbers(5_000)), enough),
      'solveWith(pool)': (own, enough) =>
        taken(concat(range(1, 100), NEVER).pipe(solveWith(own, FAIL_IF_INTERRUPTED)), enough),
      'a loop over a pipe': (own, enough) =>
        read(pullFrom(solveOn(own, numbers(5_000)).pipe(mapAsync((n) => n))), enough),
    };
    const ends: Record<string, (own: Doubles) => Promise<void>> = {
      'close()': (own) => own.close(),
      'await using': (own) => own[Symbol.asyncDispose](),
    };

    for (const [way, run] of Object.entries(ways)) {
      it.each(Object.keys(ends))(`delivers what was pulled, then errors with the counts: ${way}, %s`, async (end) => {
        const own = pool();
        const { results, error } = await run(own, () => ends[end]?.(own));
        await own.close();
        expect(error).toBeInstanceOf(PoolClosedError);
        const { pulled, done, failed, cancelled, enqueued, cancelledTasks, message } = error as PoolClosedError;
        expect({ done, failed, cancelled, enqueued, cancelledTasks }).toEqual({
          done: pulled,
          failed: 0,
          cancelled: 0,
          enqueued: 0,
          cancelledTasks: [],
        });
        expect(results).toHaveLength(pulled);
        // This also holds if unread results fill the buffer.
        expect(pulled).toBeLessThan(2_000);
        expect(message).toBe(
          `the pool was closed before the scheduler of this stream had finished: of ${pulled} tasks pulled, ${pulled} done, 0 failed, 0 cancelled`,
        );
      });
    }

    it('counts child tasks and failures', async () => {
      const own = createPool(
        inlineWorker<number, number>((n: number, { enqueue }) => {
          if (n % 2 === 0) throw new Error('even');
          if (n < 100) enqueue(n + 100);
          return n;
        }),
        { size: 1, queueCapacity: 4 },
      );
      let count = 0;
      const { error, results } = await taken(
        solveOn(own, numbers(50), {
          ...FAIL_IF_INTERRUPTED,
          deadLetters: {
            next() {
              if (++count === 5) void own.close();
            },
          },
        }),
      );
      const { pulled, enqueued, done, failed, message } = error as PoolClosedError;
      expect(done + failed).toBe(pulled + enqueued);
      expect(failed).toBeGreaterThanOrEqual(5);
      // Each odd task has one child, and each even task fails.
      expect({ enqueued, done, failed }).toEqual({
        enqueued: Math.ceil(pulled / 2),
        done: results.length,
        failed: count,
      });
      expect(message).toContain(
        `of ${pulled} tasks pulled and ${enqueued} tasks enqueued, ${done} done, ${failed} failed`,
      );
    });

    it('counts and lists the tasks that it cancels', async () => {
      const own = pool();
      own.pause();
      const ended = taken(solveOn(own, of(1, 2, 3), FAIL_IF_INTERRUPTED));
      await own.close({ waiting: 'cancel' });
      expect((await ended).error).toMatchObject({ pulled: 3, done: 0, cancelled: 3, cancelledTasks: [1, 2, 3] });
    });

    it('errors with the reason if it is terminated', async () => {
      const own = pool();
      const { error } = await taken(solveOn(own, numbers(5_000)), () => own.terminate(new Error('enough')));
      expect(error).toMatchObject({ message: 'enough' });
    });

    it('fails with the error of its scheduler if that failed first', async () => {
      const own = pool();
      own.pause();
      function* broken(): Generator<number> {
        yield 1;
        throw new Error('broken');
      }
      const ended = withFrozenClock(() => taken(solveOn(own, broken())));
      await own.close();
      expect((await ended).error).toMatchObject({ message: 'broken' });
    });
  });

  describe('a scheduler that is exhausted when the pool is closed', () => {
    const [first, second, third] = [1, 2, 3] as const;
    const view = (...values: number[]) => Float64Array.from(values) as unknown as Scheduler<number>;

    /** Closes a pool that has requested two tasks. It is paused, so it dispatches none before the close. */
    const close = async (scheduler: Scheduler<number>): Promise<Report> => {
      const own = pool({ size: 1, queueCapacity: 1, stopTimeout: 50 });
      own.pause();
      const ended = withFrozenClock(() => taken(solveOn(own, scheduler, FAIL_IF_INTERRUPTED)));
      await own.close();
      return ended;
    };

    it.each<[string, () => Scheduler<number>]>([
      ['an array', () => [first, second]],
      ['a set', () => new Set([first, second])],
      ['a typed array', () => view(first, second)],
      ['a generator that has ended', () => numbers(1)],
      ['nothing', () => []],
      ['an Observable that has completed', () => of(first, second)],
      ['an Observable that has completed, with values waiting', () => of(first, second, third)],
      ['a function that returns an array', () => () => [first, second]],
    ])('counts as complete, even if it has not signalled completion: %s', async (_what, scheduler) => {
      expect((await close(scheduler())).error).toBeUndefined();
    });

    it.each<[string, () => Scheduler<number>]>([
      ['an array with one more value', () => [first, second, third]],
      ['a set with one more value', () => new Set([first, second, third])],
      ['a typed array with one more value', () => view(first, second, third)],
      ['a generator that has not returned yet', () => numbers(2)],
      ['an Observable that is silent', () => new Subject<number>()],
      ['unmet demand', () => fromDemand<number>(() => NEVER)],
    ])('counts as incomplete: %s', async (_what, scheduler) => {
      const { error, results } = await close(scheduler());
      expect(error).toMatchObject({ name: 'PoolClosedError', pulled: results.length, done: results.length });
    });

    it.each([1, 10_000])(
      'an array that fits is pulled completely although the machine stalls: %i characters',
      async (size) => {
        let ms = Date.now();
        const clock = vi.spyOn(asyncScheduler, 'now').mockImplementation(() => (ms += 5));
        onTestFinished(() => clock.mockRestore());
        const own = createPool(
          inlineWorker((text: string) => text[0]),
          { size: 1 },
        );
        const results = solveAll(
          own,
          [...'abc'].map((letter) => letter.repeat(size)),
        );
        const closed = own.close();
        clock.mockRestore();
        expect(await results).toEqual([...'abc']);
        await closed;
      },
    );

    it('an externally owned iterator loses no values', async () => {
      const iterator = [first, second, third].values();
      await close(iterator);
      expect([...iterator]).toEqual([third]);
    });

    it('values of a slow scheduler that closes the pool itself are not lost', async () => {
      const own = pool({ size: 1, queueCapacity: 1_000 });
      let count = 0;
      const { results, error } = await taken(
        solveOn(
          own,
          (function* () {
            for (let n = 1; n <= 200; n++) {
              for (const until = performance.now() + 0.2; performance.now() < until;);
              if (n === 150) void own.close();
              count = n;
              yield n;
            }
          })(),
          FAIL_IF_INTERRUPTED,
        ),
      );
      // The task whose next() closed the pool is still on its way and is not accepted.
      expect(results.length).toBeGreaterThanOrEqual(count - 1);
      expect(error).toMatchObject({ name: 'PoolClosedError', pulled: results.length, done: results.length });
    });
  });

  describe('a workerPool', () => {
    it('completes normally after drain()', async () => {
      const pool$ = workerPool({ scheduler: () => numbers(5_000), worker: twice, size: 2, queueCapacity: 20 });
      const { results, error } = await taken(pool$, () => pool$.drain());
      expect(error).toBeUndefined();
      expect(results.length).toBeLessThan(200);
    });
  });

  describe('a pool that a signal ends', () => {
    const listenersBefore = (signal: NodeJS.Signals) => process.listeners(signal).length;

    it('cancels queued tasks, and reports the outcome of each stream and call', async () => {
      const begun: number[] = [];
      let open: () => void = () => undefined;
      const gate = new Promise<void>((resolve) => {
        open = resolve;
      });
      const own = createPool(
        inlineWorker<number, number>(async (n: number) => {
          begun.push(n);
          await gate;
          return n;
        }),
        { size: 1, queueCapacity: 4 },
      );
      const before = listenersBefore('SIGUSR2');
      drainOnSignals(own, { signals: ['SIGUSR2'] });
      const errors = process.listeners('uncaughtException');
      const outcomes = taken(outcomesOn(own, [1, 2, 3], FAIL_IF_INTERRUPTED));
      const { promise: isBegun, resolve } = deferred();
      const look = own.status$.subscribe(({ inFlight }) => inFlight > 0 && begun.length > 0 && resolve(undefined));
      await isBegun;
      look.unsubscribe();
      const call = own.run(9).catch((error: unknown) => error);
      emitSignal('SIGUSR2');
      open();
      const { results, error } = await outcomes;
      expect(error).toMatchObject({
        name: 'PoolClosedError',
        message:
          'SIGUSR2 ended the pool before all tasks of this stream were done: of 3 tasks pulled, 1 done, 0 failed, 2 cancelled',
        cancelledTasks: [2, 3],
      });
      const statuses = (results as Outcome<number, number>[]).map(({ status, task }) => `${status} ${task}`);
      expect(statuses.sort()).toEqual(['cancelled 2', 'cancelled 3', 'done 1']);
      expect(await call).toMatchObject({ message: 'SIGUSR2 ended the pool before this task started' });
      await own.close();
      expect(begun).toEqual([1]);
      expect(listenersBefore('SIGUSR2')).toBe(before);
      for (const each of process.listeners('uncaughtException'))
        if (!errors.includes(each)) process.removeListener('uncaughtException', each);
    });
  });

  function deferred(): { promise: Promise<unknown>; resolve: (value: unknown) => void } {
    let resolve: (value: unknown) => void = () => undefined;
    const promise = new Promise((done) => {
      resolve = done;
    });
    return { promise, resolve };
  }
});
