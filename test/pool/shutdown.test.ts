import { join } from 'node:path';
import stream, { PassThrough, Readable } from 'node:stream';
import {
  createPool,
  type DeadLetter,
  drainOnSignals,
  fromDemand,
  mapAsync,
  type Outcome,
  PoolClosedError,
  type PoolObservable,
  pullFrom,
  type Scheduler,
  solveWith,
  workerPool,
} from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import {
  asyncScheduler,
  concat,
  filter,
  firstValueFrom,
  lastValueFrom,
  NEVER,
  noop,
  Observable,
  of,
  range,
  Subject,
  toArray,
} from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withFrozenClock } from '../support/frozen-clock.js';
import { collect, FAIL_IF_INTERRUPTED, fakeTimeForEach, settle } from '../support/pipes.js';
import { expectConservation, latest } from '../support/pools.js';
import { temporaryFolder } from '../support/programs.js';
import { iterateOn, outcomesOn, solveAll, solveOn } from '../support/solve-on.js';
import { open } from '../support/virtual-pool.js';
import { waitUntil } from '../support/wait-for.js';

describe('shutdown', () => {
  fakeTimeForEach();

  const echo = (n: number): number => n;

  it.each([
    ['teardown', 'result'],
    ['result', 'teardown'],
  ] as const)('a run does not complete after the last %s alone, but waits for the last %s', async (first, second) => {
    const gates = { teardown: new Subject<void>(), result: new Subject<void>() };
    const pool$ = workerPool({
      scheduler: [1],
      worker: inlineWorker(echo, { teardown: () => firstValueFrom(gates.teardown) }),
      processResult: () => firstValueFrom(gates.result),
      size: 1,
      stopTimeout: 1e9,
    });
    const run = collect(pool$);
    await vi.advanceTimersByTimeAsync(100);
    gates[first].next();
    await vi.advanceTimersByTimeAsync(100);
    expect(latest(pool$.quorum$).allStopped).toBe(first === 'teardown');
    expect([run.ending, latest(pool$.status$).phase]).toEqual([undefined, 'draining']);
    gates[second].next();
    await settle();
    expect(run.ending).toBe('complete');
  });

  it('a pool without workers closes', async () => {
    const pool = createPool(inlineWorker(echo), { size: { min: 0, max: 1 } });
    await pool.close();
    expect(latest(pool.status$)).toMatchObject({ phase: 'stopped', workers: [] });
  });

  it('a scheduler that closes an idle pool while it is being subscribed to still gets its tasks solved', async () => {
    const pool = createPool(inlineWorker(echo), { size: 1 });
    await settle(pool.waitUntilReady());
    const tasks$ = new Observable<number>((subscriber) => {
      subscriber.next(1);
      void pool.close();
    });
    const run = collect(solveOn(pool, tasks$, { onInterrupted: noop }));
    await settle();
    expect([run.values, run.ending, latest(pool.status$).phase]).toEqual([[1], 'complete', 'stopped']);
  });
});

describe('failures during shutdown', () => {
  const signals = ['SIGUSR2'];
  const signal = (): void => void process.emit('SIGUSR2', 'SIGUSR2');
  const killed = (): Error => Object.assign(new Error('Command failed'), { signal: 'SIGINT' });

  afterEach(() => {
    process.exitCode = undefined;
  });

  describe('a task that fails when a signal arrives', () => {
    /** The signal comes while the task runs, and its program then ends with an ordinary error. */
    const interrupted = (): never => {
      signal();
      throw new Error('exit code 1');
    };

    it.each([
      ['plain', {}],
      ['with ordered results', { ordered: true }],
      ['with a key', { key: () => 'one' }],
    ])('stays pending in the journal, and is not dead-lettered: %s', async (_, options) => {
      const path = join(temporaryFolder(), 'job.journal');
      const dead: DeadLetter<string>[] = [];
      const job = (solve: (task: string) => string) =>
        workerPool({
          scheduler: ['a', 'b', 'c'],
          worker: inlineWorker(solve),
          size: 1,
          journal: fileJournal(path, { id: String }),
          deadLetters: (letter) => dead.push(letter),
          ...FAIL_IF_INTERRUPTED,
          ...options,
        });
      const first$ = job(interrupted);
      drainOnSignals(first$, { signals });
      await expect(lastValueFrom(first$)).rejects.toMatchObject({ name: 'PoolClosedError', failed: 0 });
      expect(await lastValueFrom(job((task) => task).pipe(toArray()))).toEqual(['a', 'b', 'c']);
      expect(dead).toEqual([]);
    });

    it.each(['cancel', 'finish'] as const)(
      'is cancelled if its error comes first, with waiting: %s',
      async (waiting) => {
        const pool = createPool(
          inlineWorker<string, never>(() => Promise.reject(killed())),
          { size: 1 },
        );
        drainOnSignals(pool, { signals, waiting });
        const outcomes: unknown[] = [];
        const end = lastValueFrom(
          solveOn(pool, ['a'], { ...FAIL_IF_INTERRUPTED, onOutcome: (outcome) => outcomes.push(outcome) }),
        );
        await firstValueFrom(pool.status$.pipe(filter(({ waitingRetry, failed }) => waitingRetry + failed > 0)));
        signal();
        await expect(end).rejects.toMatchObject({ cancelledTasks: ['a'] });
        expect(outcomes).toMatchObject([{ status: 'cancelled', reason: expect.any(PoolClosedError) }]);
        await pool.close();
      },
    );

    it('rejects a call with the original error', async () => {
      const pool = createPool(inlineWorker<string, never>(interrupted), { size: 1 });
      drainOnSignals(pool, { signals });
      await expect(pool.run('a')).rejects.toThrow('exit code 1');
      await pool.close();
    });
  });

  it('a task that fails without a signal is a dead letter, also during a drain', async () => {
    const dead: unknown[] = [];
    const pool$ = workerPool({
      scheduler: ['a'],
      worker: inlineWorker((_: string): never => {
        pool$.drain({ waiting: 'cancel' });
        throw new Error('wrong');
      }),
      deadLetters: ({ task }) => dead.push(task),
    });
    drainOnSignals(pool$, { signals });
    await lastValueFrom(pool$, { defaultValue: undefined });
    expect(dead).toEqual(['a']);
  });
});

describe('ending a shared run', () => {
  const double = inlineWorker((n: number) => n * 2);
  const abortable = inlineWorker(
    (_: number, { signal }) =>
      new Promise<number>((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
  );

  describe('terminate() of a workerPool', () => {
    it('errors every subscriber with the reason after all workers exit, then resolves', async () => {
      const pool$ = workerPool({ scheduler: [1, 2, 3], worker: abortable, size: 2 });
      const log: string[] = [];
      for (const name of ['one', 'two']) {
        pool$.subscribe({
          error: (error) => log.push(`${name} ${error}, all stopped: ${latest(pool$.quorum$).allStopped}`),
        });
      }
      // A busy machine may use up the time for pulling after the first task.
      await waitUntil(() => latest(pool$.status$).pulled === 3);
      await pool$.terminate('enough');
      expect(log).toEqual(['one enough, all stopped: true', 'two enough, all stopped: true']);
      const status = latest(pool$.status$);
      expectConservation(status);
      expect(status).toMatchObject({ phase: 'failed', cancelled: 3 });
    });

    it('uses an AbortError as the default reason', async () => {
      const pool$ = workerPool({ scheduler: NEVER, worker: double, size: 1 });
      const failed = new Promise((resolve) => pool$.subscribe({ error: resolve }));
      await pool$.terminate();
      expect(await failed).toMatchObject({ name: 'AbortError', message: 'the pool was terminated' });
    });

    it('resolves immediately if no run is active, and does not affect later runs', async () => {
      const pool$ = workerPool({ scheduler: [1, 2], worker: double, size: 1 });
      await pool$.terminate('too early');
      const results: number[] = [];
      await new Promise<void>((resolve, reject) =>
        pool$.subscribe({ next: (value) => results.push(value), error: reject, complete: resolve }),
      );
      expect(results).toEqual([2, 4]);
      await pool$.terminate('too late');
      expect(latest(pool$.status$).phase).toBe('stopped');
    });

    it('waits for a run whose subscribers have unsubscribed', async () => {
      const pool$ = workerPool({ scheduler: [1], worker: abortable, size: 1 });
      pool$.subscribe().unsubscribe();
      await pool$.terminate();
      expect(latest(pool$.quorum$).allStopped).toBe(true);
    });

    it('may be called from the first next', async () => {
      const pool$ = workerPool({ scheduler: () => [1, 2, 3], worker: double, size: 1, queueCapacity: 1 });
      const error = await new Promise((resolve, reject) =>
        pool$.subscribe({
          next: () => void pool$.terminate('seen enough'),
          error: resolve,
          complete: () => reject(new Error('completed')),
        }),
      );
      expect(error).toBe('seen enough');
    });
  });

  it('drain() from the first next ends an endless workerPool', async () => {
    const pool$ = workerPool({
      *scheduler() {
        for (let n = 0; ; n++) yield n;
      },
      worker: double,
      size: 1,
      queueCapacity: 1,
    });
    const results: number[] = [];
    await new Promise<void>((resolve, reject) =>
      pool$.subscribe({
        next(value) {
          results.push(value);
          pool$.drain();
        },
        error: reject,
        complete: resolve,
      }),
    );
    expect(results.length).toBe(latest(pool$.status$).pulled);
  });

  describe('a scheduler that ends its run while it is being subscribed to', () => {
    function resultsAfter(end: (pool$: PoolObservable<number>) => unknown): Promise<number[]> {
      const scheduler = new Observable<number>((subscriber) => {
        subscriber.next(1);
        end(pool$);
      });
      const pool$: PoolObservable<number> = workerPool({ scheduler, worker: double, size: 1 });
      return lastValueFrom(pool$.pipe(toArray()));
    }

    it('gets its tasks finished by drain()', async () => {
      expect(await resultsAfter((pool$) => pool$.drain())).toEqual([2]);
    });

    it('gets the reason of terminate()', async () => {
      await expect(resultsAfter((pool$) => pool$.terminate('why'))).rejects.toBe('why');
    });
  });
});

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
      const { error } = await taken(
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
      expect(message).toContain(
        `of ${pulled} tasks pulled and ${enqueued} tasks enqueued, ${done} done, ${failed} failed`,
      );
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
      expect((await ended).error).toMatchObject({ name: 'SourceError' });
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
              for (const until = performance.now() + 0.2; performance.now() < until; );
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
      process.emit('SIGUSR2');
      open();
      const { results, error } = await outcomes;
      expect(error).toMatchObject({
        name: 'PoolClosedError',
        message:
          'SIGUSR2 ended the pool before all tasks of this stream were done: of 3 tasks pulled, 1 done, 0 failed, 2 cancelled',
        cancelledTasks: [2, 3],
      });
      const notified = (results as Outcome<number, number>[]).map(({ status, task }) => `${status} ${task}`);
      expect(notified.sort()).toEqual(['cancelled 2', 'cancelled 3', 'done 1']);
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

describe('a scheduler that ends its pool while it is being subscribed to', () => {
  fakeTimeForEach();

  const reason = new Error('enough');

  async function run(method: 'close' | 'terminate') {
    const { pool } = await open({ size: 1 });
    const [teardown, stopped] = [vi.fn(), vi.fn()];
    const tasks$ = new Observable<string>((subscriber) => {
      subscriber.next('a');
      void (method === 'close' ? pool.close() : pool.terminate(reason)).then(stopped);
      return teardown;
    });
    const results = collect(solveOn(pool, tasks$, { onInterrupted() {} }));
    await vi.runAllTimersAsync();
    expect(teardown).toHaveBeenCalledOnce();
    expect(stopped).toHaveBeenCalledOnce();
    return results;
  }

  it('has its tasks solved after close()', async () => {
    expect(await run('close')).toMatchObject({ values: ['A'], ending: 'complete' });
  });

  it('has its tasks cancelled after terminate()', async () => {
    expect(await run('terminate')).toMatchObject({ values: [], ending: reason });
  });
});

describe('a drain of a duplex whose writable side is its input', () => {
  function* count() {
    for (let n = 0; ; n++) yield n;
  }
  // The types of Node 20 lack this function.
  const { compose } = stream as unknown as { compose(...steps: Readable[]): AsyncIterable<number> };
  const step = () => new PassThrough({ objectMode: true });

  it('completes, and destroys what compose has joined', async () => {
    const rows = Readable.from(count());
    const results$ = workerPool({
      scheduler: compose(rows, step()),
      worker: inlineWorker((n: number) => n),
      size: 1,
      onInterrupted: noop,
    });
    await results$.forEach(() => void results$.drain());
    expect(rows.destroyed).toBe(true);
  });
});

describe('a call of mapAsync whose stream is cut short', () => {
  it('is not acknowledged, although onInterrupted lets it complete', async () => {
    const folder = temporaryFolder();
    const worker = inlineWorker((text: string) => text);
    const journal = fileJournal(join(folder, 'files.journal'), { id: (file: string) => file });
    const files = () => workerPool({ scheduler: ['a.csv'], worker, size: 1, journal });
    const pool = createPool(worker, { size: 1 });
    const rowsOf = (file: string) => concat(of(`first row of ${file}`), NEVER);

    await files()
      .pipe(mapAsync((file) => rowsOf(file).pipe(solveWith(pool, { onInterrupted: noop }))))
      .forEach(() => void pool.close());

    expect(await lastValueFrom(files().pipe(toArray()))).toEqual(['a.csv']);
  });
});
