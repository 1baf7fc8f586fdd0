// How a job ends that a shutdown has cut short. Its error waits for every drain in the process, so this file has its own.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import {
  type CreatePoolOptions,
  createPool,
  drainOnSignals,
  mapAsync,
  PoolClosedError,
  pullFrom,
  type SolveOptions,
  solveWith,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import {
  bufferCount,
  concatMap,
  connect,
  defer,
  firstValueFrom,
  forkJoin,
  identity,
  lastValueFrom,
  type MonoTypeOperatorFunction,
  map,
  NEVER,
  noop,
  Observable,
  pipe,
  retry,
  Subject,
  share,
  shareReplay,
  tap,
  toArray,
} from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fakeTimeForEach, pass, passUntil, settle, settled, wait } from '../support/fake-time.js';
import { collect } from '../support/pipes.js';
import { ROOT } from '../support/programs.js';
import { emitSignal } from '../support/signals.js';
import { warnings } from '../support/warnings.js';

// The time for which a stuck step counts as part of a shutdown runs in real time, unless this timer is replaced.
vi.mock('../../src/base/platform/node/runtime.js', async (original) => ({
  ...(await original<object>()),
  background(work: () => void, ms: number) {
    const timer = setTimeout(work, ms);
    return () => clearTimeout(timer);
  },
}));

const ROWS = [...Array(1_000).keys()];
const STOP_AT = 15;
const interrupted = (text: RegExp) => [
  expect.stringMatching(text),
  expect.objectContaining({ code: 'REARGUARD_INTERRUPTED' }),
];
const INTERRUPTED = interrupted(/^The pool was shut down.*incomplete/);
const UNHEARD = interrupted(/^Rearguard has set the exit code to 1\. .*incomplete.*onInterrupted/);

/** A second copy of RxJS, with another source text, as in an application's bundle. */
const bundled: typeof import('rxjs') = createRequire(import.meta.url)(
  join(ROOT, 'node_modules/rxjs/dist/bundles/rxjs.umd.min.js'),
);

const solve = (row: number): Promise<number> => wait(10).then(() => row);
const worker = inlineWorker(solve);
const SMALL = { size: 1, queueCapacity: 4 };
const open = (options?: CreatePoolOptions) => createPool(worker, { ...SMALL, ...options });

/** Records the results that pass, and calls `stop` at one of them. */
function stopping(stop: () => unknown, finished: number[] = []): MonoTypeOperatorFunction<number> {
  return tap((row) => {
    if (finished.push(row) === STOP_AT) void stop();
  });
}

/** A job whose pool is closed early. It saves in batches, of which the last is not full. */
function closedJob(step: MonoTypeOperatorFunction<number> = identity, options?: SolveOptions<number, number>) {
  const pool = open();
  const finished: number[] = [];
  const saved: number[] = [];
  const job$ = pullFrom(ROWS).pipe(
    solveWith(pool, options),
    stopping(() => pool.close(), finished),
    step,
    bufferCount(STOP_AT - 1),
    concatMap((rows) => wait(100).then(() => saved.push(...rows))),
  );
  const expectAllSaved = (): void => {
    expect(finished.length).toBeGreaterThanOrEqual(STOP_AT);
    expect(finished.length % (STOP_AT - 1)).not.toBe(0);
    expect(saved).toEqual(finished);
  };
  return { job$, finished, expectAllSaved };
}

async function loopOver(values$: Observable<unknown>): Promise<void> {
  for await (const _ of pullFrom(values$));
}

fakeTimeForEach();

describe('a job that is cut short', () => {
  it.each<[string, (job$: Observable<unknown>) => Promise<unknown>]>([
    [
      'subscribe',
      (job$) =>
        new Promise((resolve, reject) => job$.subscribe({ next() {}, error: reject, complete: () => resolve(0) })),
    ],
    ['subscribe with only an error callback', (job$) => new Promise((_, error) => job$.subscribe({ error }))],
    ['lastValueFrom', (job$) => lastValueFrom(job$)],
    ['forEach', (job$) => job$.forEach(noop)],
    ['a loop', loopOver],
  ])('saves every finished result, and then fails: %s', async (_, consume) => {
    warnings();
    const { job$, finished, expectAllSaved } = closedJob();
    const [error] = await settled(consume(job$).finally(expectAllSaved));
    expect(error).toBeInstanceOf(PoolClosedError);
    expect(error).toMatchObject({ done: finished.length, cancelled: 0 });
    expect(process.exitCode).toBeUndefined();
  });

  it('leaves the exit code alone if its subscriber gets the error of another stopped job', async () => {
    warnings();
    const pool = open();
    const job = () => pullFrom(ROWS).pipe(solveWith(pool));
    const [error] = await settled(lastValueFrom(forkJoin([job(), job().pipe(stopping(() => pool.close()))])));
    expect(error).toBeInstanceOf(PoolClosedError);
    expect(process.exitCode).toBeUndefined();
  });

  it.each<[string, MonoTypeOperatorFunction<number>]>([
    ['mapAsync', mapAsync((row: number) => wait(1).then(() => row))],
    ['share', share()],
    ['shareReplay', shareReplay(1)],
    ['the share of a second copy of RxJS', bundled.share()],
  ])('does so behind %s too', async (_, step) => {
    warnings();
    const { job$, expectAllSaved } = closedJob(step);
    expect(await settled(job$.forEach(noop).finally(expectAllSaved))).toEqual([expect.any(PoolClosedError)]);
  });

  it('gives each subscriber of a workerPool the error, and no completion', async () => {
    warnings();
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL });
    const observers = [0, 1].map(() => ({ error: vi.fn(), complete: vi.fn() }));
    for (const observer of observers) job$.subscribe(observer);
    job$.pipe(stopping(() => job$.drain({ waiting: 'cancel' }))).subscribe();
    await settle();
    for (const { error, complete } of observers) {
      expect([error.mock.calls, complete.mock.calls]).toEqual([[[expect.any(PoolClosedError)]], []]);
    }
  });

  it('gives the error to a subscriber whose complete callback sets a flag named completed', async () => {
    warnings();
    const state = { completed: false, error: undefined as unknown };
    closedJob().job$.subscribe({ error: (error) => (state.error = error), complete: () => (state.completed = true) });
    await settle();
    expect(state).toEqual({ completed: false, error: expect.any(PoolClosedError) });
  });

  it('gives the error to a subscriber whose complete callback calls a method named complete', async () => {
    warnings();
    const bar = { complete: vi.fn(), fail: vi.fn() };
    closedJob().job$.subscribe({ error: (error) => bar.fail(error), complete: () => bar.complete() });
    await settle();
    expect([bar.fail.mock.calls, bar.complete.mock.calls]).toEqual([[[expect.any(PoolClosedError)]], []]);
  });

  it('gives the error to a hand-written operator whose teardown is a function', async () => {
    warnings();
    const handWritten: MonoTypeOperatorFunction<number> = (rows$) =>
      new Observable((out) => {
        const subscription = rows$.subscribe({
          next: (row) => out.next(row),
          error: (error) => out.error(error),
          complete: () => out.complete(),
        });
        return () => subscription.unsubscribe();
      });
    expect(await settled(closedJob(handWritten).job$.forEach(noop))).toEqual([expect.any(PoolClosedError)]);
  });

  it('sets the exit code if firstValueFrom leaves with a partial total', async () => {
    const warned = warnings();
    await passUntil(firstValueFrom(closedJob().job$.pipe(toArray())));
    const leftEarly = interrupted(/^Rearguard has set the exit code to 1\. .*Use lastValueFrom/);
    expect([process.exitCode, warned]).toEqual([1, [INTERRUPTED, leftEarly]]);
  });

  it('sets no exit code if the save of its partial total fails', async () => {
    warnings();
    const save = mapAsync(() => Promise.reject(new Error('not saved')));
    const [error] = await settled(closedJob().job$.pipe(toArray(), save).forEach(noop));
    expect([String(error), process.exitCode]).toEqual([expect.stringContaining('not saved'), undefined]);
  });

  it('sets no exit code if one of its subscribers gets the error', async () => {
    warnings();
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL });
    job$.pipe(stopping(() => job$.drain({ waiting: 'cancel' }))).subscribe();
    const [total, error] = await settled(firstValueFrom(job$.pipe(toArray())), job$.forEach(noop));
    expect([total, error, process.exitCode]).toEqual([expect.any(Array), expect.any(PoolClosedError), undefined]);
  });

  it("leaves the program's own exit code", async () => {
    const warned = warnings();
    process.exitCode = 7;
    closedJob().job$.subscribe();
    await settle();
    expect([process.exitCode, warned]).toEqual([7, [INTERRUPTED]]);
  });

  it('leaves the exit code of a signal to the program, which may clear it', async () => {
    const warned = warnings();
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL });
    drainOnSignals(job$);
    job$.subscribe();
    await pass(100);
    emitSignal('SIGTERM');
    process.exitCode = 0;
    await settle();
    expect([process.exitCode, warned]).toEqual([0, [INTERRUPTED]]);
  });

  it('does not warn if a loop gets the error', async () => {
    const warned = warnings();
    await settled(loopOver(closedJob().job$));
    expect(warned).toEqual([]);
  });

  it('completes without a warning if it has onInterrupted', async () => {
    const warned = warnings();
    const onInterrupted = vi.fn();
    const { job$, expectAllSaved } = closedJob(identity, { onInterrupted });
    await passUntil(job$.forEach(noop));
    expectAllSaved();
    expect([onInterrupted.mock.calls, warned]).toEqual([[[expect.any(PoolClosedError)]], []]);
  });

  it('sets no exit code if it has onInterrupted, but no error callback', async () => {
    closedJob(identity, { onInterrupted: noop }).job$.subscribe();
    await settle();
    expect(process.exitCode).toBeUndefined();
  });

  it('is not started again by retry after a signal', async () => {
    warnings();
    const scheduler = vi.fn(() => ROWS);
    const job$ = workerPool<number, number>({ scheduler, worker, ...SMALL });
    drainOnSignals(job$);
    const saved$ = job$.pipe(
      stopping(() => emitSignal('SIGINT')),
      mapAsync(solve),
      retry(3),
    );
    expect(await settled(saved$.forEach(noop))).toEqual([expect.any(PoolClosedError)]);
    expect(scheduler).toHaveBeenCalledOnce();
  });

  it('is not retried on a closed pool', async () => {
    warnings();
    const delay = vi.fn(() => wait(1));
    const { job$ } = closedJob(retry({ count: 3, delay }));
    expect(await settled(job$.forEach(noop))).toEqual([expect.any(PoolClosedError)]);
    expect(delay).not.toHaveBeenCalled();
  });
});

describe("after the program's own drain(), a job", () => {
  it('completes without a warning if no task was cancelled', async () => {
    const warned = warnings();
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL });
    const { length } = await passUntil(
      lastValueFrom(
        job$.pipe(
          stopping(() => job$.drain()),
          toArray(),
        ),
      ),
    );
    expect(length).toBeLessThan(ROWS.length);
    expect(warned).toEqual([]);
  });

  it.each([
    ['finish', undefined],
    ['cancel', 1],
  ] as const)('that has no error callback, with waiting: %s, has the exit code %s', async (waiting, exitCode) => {
    warnings();
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL });
    job$.pipe(stopping(() => job$.drain({ waiting }))).subscribe();
    await settle();
    expect(process.exitCode).toBe(exitCode);
  });

  it("completes without a warning if waiting: 'cancel' has found no task to cancel", async () => {
    const warned = warnings();
    async function* slowRows() {
      yield 1;
      await wait(1_000);
    }
    const job$ = workerPool({ scheduler: slowRows, worker, ...SMALL });
    await settled(job$.forEach(() => void job$.drain({ waiting: 'cancel' })));
    expect(warned).toEqual([]);
  });

  it('fails if tasks were cancelled', async () => {
    warnings();
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL });
    const finished: number[] = [];
    const [error] = await settled(job$.pipe(stopping(() => job$.drain({ waiting: 'cancel' }), finished)).forEach(noop));
    expect(error).toBeInstanceOf(PoolClosedError);
    expect((error as PoolClosedError).cancelledTasks[0]).toBe(finished.length);
  });
});

describe('a job that is cut short completes, and sets the exit code,', () => {
  const handWritten: MonoTypeOperatorFunction<number> = (rows$) =>
    new Observable((out) =>
      rows$.subscribe({
        next: (row) => out.next(row),
        error: (error) => out.error(error),
        complete: () => out.complete(),
      }),
    );
  const withBoundMethods: MonoTypeOperatorFunction<number> = (rows$) =>
    new Observable((out) =>
      rows$.subscribe({ next: out.next.bind(out), error: out.error.bind(out), complete: out.complete.bind(out) }),
    );
  const throughSubject: MonoTypeOperatorFunction<number> = (rows$) =>
    defer(() => {
      const subject = new Subject<number>();
      rows$.subscribe(subject);
      return subject;
    });

  it.each<[string, MonoTypeOperatorFunction<number>]>([
    ['a Subject', throughSubject],
    ['a share of a deferred job', (rows$) => defer(() => rows$).pipe(share())],
    ['a hand-written operator that returns its subscription', handWritten],
    ['a hand-written operator with bound methods', withBoundMethods],
  ])('behind %s, and saves every finished result', async (_, step) => {
    const warned = warnings();
    const { job$, expectAllSaved } = closedJob(step);
    await passUntil(job$.forEach(noop));
    expectAllSaved();
    expect([process.exitCode, warned]).toEqual([1, [UNHEARD]]);
  });

  it('behind a share of a deferred job in a second copy of RxJS, and saves every finished result', async () => {
    const warned = warnings();
    const { job$, expectAllSaved } = closedJob((rows$) => bundled.defer(() => rows$).pipe(bundled.share()));
    await passUntil(job$.forEach(noop));
    expectAllSaved();
    // The first test that uses the second copy is also warned of it.
    expect([process.exitCode, warned.at(-1)]).toEqual([1, UNHEARD]);
  });

  it('if its subscriber has no error callback', async () => {
    const warned = warnings();
    const { job$, expectAllSaved } = closedJob();
    await passUntil(new Promise<void>((complete) => job$.subscribe({ complete })));
    expectAllSaved();
    expect([process.exitCode, warned]).toEqual([1, [UNHEARD]]);
  });
});

describe('a job that is cut short completes with only a warning', () => {
  it('if its source pushes, and has lost no task', async () => {
    const warned = warnings();
    const pool = open();
    const requests = new Subject<number>();
    const run = collect(requests.pipe(solveWith(pool)));
    for (const row of [1, 2, 3]) requests.next(row);
    await settle(pool.close());
    expect([run, warned]).toEqual([{ values: [1, 2, 3], ending: 'complete' }, [INTERRUPTED]]);
    expect(process.exitCode).toBeUndefined();
  });

  it('if a later pool has stopped it, and accepts that', async () => {
    const warned = warnings();
    const [first, second] = [open(), open()];
    const run = collect(
      pullFrom(ROWS).pipe(
        solveWith(first),
        solveWith(second, { onInterrupted: noop }),
        stopping(() => second.close({ waiting: 'cancel' })),
      ),
    );
    await settle();
    expect([run.ending, warned, process.exitCode]).toEqual(['complete', [INTERRUPTED], undefined]);
    await passUntil(first.close());
  });
});

describe('the exceptions leave the error', () => {
  it('to a source that pushes and has lost tasks', async () => {
    warnings();
    const pool = open();
    pool.pause();
    const requests = new Subject<number>();
    const run = collect(requests.pipe(solveWith(pool)));
    for (const row of [1, 2, 3]) requests.next(row);
    await settle(pool.close({ waiting: 'cancel' }));
    expect(run.ending).toMatchObject({ name: 'PoolClosedError', cancelledTasks: [1, 2, 3] });
  });

  it('to a loop over a source that pushes', async () => {
    const pool = open();
    const loop = loopOver(NEVER.pipe(solveWith(pool), mapAsync(solve)));
    expect(await settled(loop, pool.close())).toEqual([expect.any(PoolClosedError), undefined]);
  });

  it('to the later of two pools', async () => {
    warnings();
    const [first, second] = [open(), open()];
    const run = collect(
      pullFrom(ROWS).pipe(
        solveWith(first),
        solveWith(second),
        stopping(() => second.close({ waiting: 'cancel' })),
      ),
    );
    await settle();
    expect(run.ending).toMatchObject({
      name: 'PoolClosedError',
      message: expect.stringMatching(/^the pool was closed/),
    });
    await passUntil(first.close());
  });
});

it.each<[string, MonoTypeOperatorFunction<number>]>([
  ['two shares', pipe(share(), map(Number), share())],
  ['connect', connect(identity)],
])('the error of a job that is cut short empties no buffer behind %s', async (_, step) => {
  const warned = warnings();
  const { job$, expectAllSaved } = closedJob(step);
  const [error] = await settled(job$.forEach(noop));
  expectAllSaved();
  expect(warned).toEqual([error ? INTERRUPTED : UNHEARD]);
});

describe('the error of a job that is cut short', () => {
  const STOP_TIMEOUT = 60_000;

  /** Logs the end of a job. */
  const logged = (job: Promise<unknown>, name: string, log: string[]): Promise<unknown> =>
    job.then(
      () => log.push(`${name} completed`),
      (error: Error) => log.push(`${name} ${error.name}`),
    );

  /** Collects the results of a job, and saves them once `save` resolves. */
  const saveAll = (rows$: Observable<number>, save: () => Promise<unknown>): Promise<void> =>
    rows$.pipe(toArray(), mapAsync(save)).forEach(noop);

  it.each(['createPool', 'workerPool'])('waits for teardown: %s', async (kind) => {
    warnings();
    const log: string[] = [];
    const tearsDown = inlineWorker(solve, { teardown: () => wait(1_000).then(() => void log.push('teardown')) });
    const pool =
      kind === 'createPool'
        ? createPool(tearsDown, SMALL)
        : workerPool({ scheduler: ROWS, worker: tearsDown, ...SMALL });
    const job$ =
      'close' in pool
        ? pullFrom(ROWS).pipe(
            solveWith(pool),
            stopping(() => pool.close()),
          )
        : pool.pipe(stopping(() => pool.drain({ waiting: 'cancel' })));
    await passUntil(logged(job$.forEach(noop), 'job', log), 2_000);
    expect(log).toEqual(['teardown', 'job PoolClosedError']);
  });

  it.each<[string, (rows$: Observable<number>) => AsyncIterable<number>]>([
    ['the pool', (rows$) => rows$ as Observable<number> & AsyncIterable<number>],
    ['a later step', (rows$) => pullFrom(rows$.pipe(mapAsync(identity)))],
  ])('waits for teardown in a loop over %s', async (_, iterable) => {
    const log: string[] = [];
    const tearsDown = inlineWorker(solve, { teardown: () => wait(1_000).then(() => void log.push('teardown')) });
    const pool = createPool(tearsDown, SMALL);
    async function loop(): Promise<void> {
      for await (const row of iterable(pullFrom(ROWS).pipe(solveWith(pool)))) {
        if (row === STOP_AT) void pool.close();
      }
    }
    await passUntil(logged(loop(), 'job', log), 2_000);
    expect(log).toEqual(['teardown', 'job PoolClosedError']);
  });

  it('does not make a nested loop wait for the loop around it', async () => {
    const log: string[] = [];
    const pool = open({ stopTimeout: STOP_TIMEOUT });
    const resultsOf = (rows: number[]) => pullFrom(pullFrom(rows).pipe(solveWith(pool)));
    async function loops(): Promise<void> {
      for await (const _ of resultsOf([0])) {
        for await (const row of resultsOf(ROWS)) {
          if (row === STOP_AT) void pool.close();
        }
      }
    }
    await passUntil(logged(loops(), 'job', log), 2_000);
    expect(log).toEqual(['job PoolClosedError']);
  });

  it('does not wait for a step that an earlier close() has given up', async () => {
    warnings();
    const earlier = open({ stopTimeout: 10 });
    const stuck$ = pullFrom([0]).pipe(
      solveWith(earlier),
      mapAsync(() => NEVER),
    );
    const subscription = stuck$.subscribe();
    await pass(100);
    await passUntil(earlier.close());

    const log: string[] = [];
    const pool = open({ stopTimeout: STOP_TIMEOUT });
    const job$ = pullFrom(ROWS).pipe(
      solveWith(pool),
      stopping(() => pool.close()),
    );
    await passUntil(logged(job$.forEach(noop), 'job', log), 2_000);
    subscription.unsubscribe();
    expect(log).toEqual(['job PoolClosedError']);
  });

  /** Two jobs that are stopped together, and the function that stops them. */
  const twoJobs = {
    'of its pool': () => {
      const pool = open({ stopTimeout: STOP_TIMEOUT });
      const job = () => pullFrom(ROWS).pipe(solveWith(pool));
      return { quick$: job(), slow$: job(), stop: () => void pool.close() };
    },
    'of another pool that is closed too': () => {
      const [quick, slow] = [open({ stopTimeout: STOP_TIMEOUT }), open({ stopTimeout: STOP_TIMEOUT })];
      return {
        quick$: pullFrom(ROWS).pipe(solveWith(quick)),
        slow$: pullFrom(ROWS).pipe(solveWith(slow)),
        stop: () => void Promise.all([quick.close(), slow.close()]),
      };
    },
    'that the same signal drains': () => {
      const job = () => {
        const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL, stopTimeout: STOP_TIMEOUT });
        drainOnSignals(job$);
        return job$;
      };
      return { quick$: job(), slow$: job(), stop: () => emitSignal('SIGTERM') };
    },
  };

  describe.each(Object.entries(twoJobs))('with another job %s', (_, start) => {
    async function stopped(saveMs: number) {
      warnings();
      const log: string[] = [];
      const { quick$, slow$, stop } = start();
      const save = () => wait(saveMs).then(() => log.push('saved'));
      const jobs = Promise.all([logged(quick$.forEach(noop), 'quick', log), logged(saveAll(slow$, save), 'slow', log)]);
      await pass(100);
      stop();
      return { log, jobs };
    }

    it('waits for its last save, and no longer', async () => {
      const { log, jobs } = await stopped(3_000);
      await passUntil(jobs, 4_000);
      expect([log[0], log.slice(1).sort()]).toEqual(['saved', ['quick PoolClosedError', 'slow PoolClosedError']]);
    });

    it('waits for a save in the body of its loop', async () => {
      warnings();
      const log: string[] = [];
      const { quick$, slow$, stop } = start();
      async function loop(): Promise<void> {
        for await (const _rows of pullFrom(slow$.pipe(toArray()))) await wait(3_000).then(() => log.push('saved'));
      }
      const jobs = Promise.all([logged(quick$.forEach(noop), 'quick', log), logged(loop(), 'slow', log)]);
      await pass(100);
      stop();
      await passUntil(jobs, 4_000);
      expect([log[0], log.slice(1).sort()]).toEqual(['saved', ['quick PoolClosedError', 'slow PoolClosedError']]);
    });

    it('waits for at most stopTimeout', async () => {
      const { log, jobs } = await stopped(2 * STOP_TIMEOUT);
      await pass(STOP_TIMEOUT - 1);
      expect(log).toEqual([]);
      await pass(1_000);
      expect(log).toEqual(['quick PoolClosedError']);
      await passUntil(jobs);
    });
  });

  it('leaves no timer behind', async () => {
    warnings();
    await settled(closedJob().job$.forEach(noop));
    await pass(0);
    expect(vi.getTimerCount()).toBe(0);
  });
});
