import { join } from 'node:path';
import { compose, PassThrough, Readable } from 'node:stream';
import {
  createPool,
  type DeadLetter,
  drainOnSignals,
  PoolClosedError,
  type PoolObservable,
  saveWith,
  solveWith,
  workerPool,
} from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { concat, filter, firstValueFrom, lastValueFrom, NEVER, noop, Observable, of, Subject, toArray } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fakeTimeForEach, pass, settle, wait } from '../support/fake-time.js';
import { saving } from '../support/journaled.js';
import { collect, FAIL_IF_INTERRUPTED } from '../support/pipes.js';
import { expectConservation, latest } from '../support/pools.js';
import { temporaryFolder } from '../support/programs.js';
import { open } from '../support/scripted-pool.js';
import { emitSignal } from '../support/signals.js';
import { solveOn } from '../support/solve-on.js';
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

  it('a run waits for a worker whose setup outlasts all tasks and stopTimeout, and tears it down', async () => {
    const setupMs = [0, 5_000];
    const teardown = vi.fn();
    const worker = inlineWorker(echo, { setup: () => wait(setupMs.shift() ?? 0), teardown });
    const run = collect(workerPool({ scheduler: [1], worker, size: 2, stopTimeout: 1_000 }));
    await settle();
    expect([run.values, run.ending, teardown.mock.calls.length]).toEqual([[1], 'complete', 2]);
  });

  it('close() tears down an idle worker while another is stuck in a cancelled task', async () => {
    const teardown = vi.fn();
    const worker = inlineWorker((_: number) => firstValueFrom(NEVER), { teardown });
    const pool = createPool(worker, { size: 2, stopTimeout: 30_000, gracePeriod: 30_000 });
    const controller = new AbortController();
    pool.run(1, { signal: controller.signal }).catch(noop);
    await pass(100);
    controller.abort();
    const closing = pool.close();
    await pass(100);
    expect(teardown).toHaveBeenCalledOnce();
    await settle(closing);
  });

  it('terminate() resolves only after every call of a long queue was rejected', async () => {
    const pool = createPool(inlineWorker(echo), { size: 1 });
    await settle(pool.waitUntilReady());
    pool.pause();
    // So many calls are rejected over several turns, which takes longer than stopping the worker.
    const count = 20_000;
    let rejected = 0;
    for (let n = 0; n < count; n++) pool.run(n).catch(() => rejected++);
    const rejectedAtTheEnd = pool.terminate().then(() => rejected);
    await settle();
    expect(await rejectedAtTheEnd).toBe(count);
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
  const signal = (): void => emitSignal('SIGUSR2');
  const killed = (): Error => Object.assign(new Error('Command failed'), { signal: 'SIGINT' });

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
          journal: fileJournal(path, { id: String, replay: 'none' }),
          deadLetters: (letter) => dead.push(letter),
          ...FAIL_IF_INTERRUPTED,
          ...options,
        });
      const first$ = job(interrupted);
      drainOnSignals(first$, { signals });
      await expect(lastValueFrom(first$)).rejects.toMatchObject({ name: 'PoolClosedError', failed: 0 });
      expect(await lastValueFrom(job((task) => task).pipe(saving(), toArray()))).toEqual(['a', 'b', 'c']);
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

describe('a call of saveWith whose stream is cut short', () => {
  it('is not acknowledged, although onInterrupted lets it complete', async () => {
    const folder = temporaryFolder();
    const worker = inlineWorker((text: string) => text);
    const journal = fileJournal(join(folder, 'files.journal'), { id: (file: string) => file, replay: 'none' });
    const files = () => workerPool({ scheduler: ['a.csv'], worker, size: 1, journal });
    const pool = createPool(worker, { size: 1 });
    const rowsOf = (file: string) => concat(of(`first row of ${file}`), NEVER);

    await files()
      .pipe(saveWith((file) => rowsOf(file).pipe(solveWith(pool, { onInterrupted: noop }))))
      .forEach(() => void pool.close());

    expect(await lastValueFrom(files().pipe(saving(), toArray()))).toEqual(['a.csv']);
  });
});
