import { OptionError, OverflowError, pullFrom, TaskError, WorkerLostError } from 'rearguard';
import { config, firstValueFrom, from, Subject, take } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RevocableTasks } from '../../src/base/protocol/leases.js';
import { describeContract, type Job } from '../support/contract/constructors.js';
import { deadLetterCollector, endlessJobs, jobs, range, sorted } from '../support/contract/jobs.js';
import { all, expectEnd, latest, report, until } from '../support/pools.js';
import { useBatchesOf } from '../support/stream-tuning.js';

describeContract((createHarness) => {
  it("errors with the solver's complete error, and releases the scheduler", async () => {
    const scheduler = endlessJobs({ fault: 'throw' });
    const error = (await report(createHarness().poolOf(scheduler))).failure?.error as TaskError;
    expect(error).toBeInstanceOf(TaskError);
    expect(error).toMatchObject({ task: { n: 0 }, attempts: 1, cause: expect.any(RangeError) });
    expect(error.cause).toMatchObject({ message: 'no 0', code: 'E_NO', n: 0, cause: expect.any(TypeError) });
    expect((error.cause as Error).stack).toContain('contract.worker.mjs');
    expect(scheduler.released).toBe(1);
  });

  it('fails only the task that rejects with undefined, or that cannot be cloned either way', async () => {
    const deadLetters = deadLetterCollector();
    const bad: Job[] = [
      { n: 50, fault: 'rejectUndefined' },
      { n: 51, value: () => 0 },
      { n: 52, answer: 'function' },
    ];
    const { results } = await report(createHarness().poolOf([...jobs(50), ...bad, { n: 53 }], { deadLetters }));
    expect(sorted(results)).toEqual([...range(50), 53]);
    expect(deadLetters.letters.sort((a, b) => a.index - b.index).map(({ error }) => error)).toMatchObject([
      { name: 'TaskError', task: bad[0], cause: undefined },
      { name: 'TaskError', task: bad[1], cause: { name: 'DataCloneError' } },
      { name: 'TaskError', task: bad[2], cause: { name: 'DataCloneError' } },
    ]);
  });

  it('fails a task after maxCrashes crashes, but not the concurrent tasks', async () => {
    const harness = createHarness({ concurrencyPerWorker: 2 });
    const deadLetters = deadLetterCollector();
    const tasks: Job[] = [
      { n: 0, fault: 'exit', gate: 1 },
      { n: 1, fault: 'hang', times: 1 },
    ];
    const ended = report(harness.poolOf(tasks, { maxCrashes: 2, deadLetters }));
    await harness.seen('start', 2);
    harness.openGate(1);
    expect(await ended).toMatchObject({ results: [1], status: { lostWorkers: 2 } });
    expect(deadLetters.letters).toMatchObject([{ index: 0, attempts: 2, error: expect.any(WorkerLostError) }]);
    expect(deadLetters.letters[0]?.error).toMatchObject({ exitCode: 7 });
  });

  it.each(['error', 'drop-newest', 'drop-oldest'] as const)('follows the overflow strategy %s', async (strategy) => {
    const jobs$ = pullFrom(from(jobs(50)), { overflow: { strategy, limit: 3 } });
    const { results, failure, status } = await report(createHarness().poolOf(jobs$, { queueCapacity: 2 }));
    expect(failure?.error instanceof OverflowError).toBe(strategy === 'error');
    expect(results.length).toBeLessThanOrEqual(6);
    expect(results.includes(49)).toBe(strategy === 'drop-oldest');
    expect(status.dropped).toBe(strategy === 'error' ? 1 : 50 - results.length);
  });

  it('continues if a next handler throws', async ({ onTestFinished }) => {
    const reported: unknown[] = [];
    config.onUnhandledError = (error) => reported.push(error);
    onTestFinished(() => {
      config.onUnhandledError = null;
    });
    const pool$ = createHarness().poolOf(jobs(3));
    pool$.subscribe((n) => {
      throw n;
    });
    expect(await all(pool$)).toEqual(range(3));
    await expect.poll(() => reported).toEqual(range(3));
  });

  it('errors with what processResult throws, and with a TaskError for what key throws', async () => {
    const error = new Error('mine');
    const fail = () => {
      throw error;
    };
    expect((await report(createHarness().poolOf(jobs(3), { processResult: fail }))).failure?.error).toBe(error);
    const { failure } = await report(createHarness().poolOf(jobs(3), { key: fail }));
    expect(failure?.error).toMatchObject({ name: 'TaskError', cause: error });
  });

  it('errors if a task fails while the results of its batch are on their way to processResult', async () => {
    useBatchesOf(4);
    const tasks: Job[] = [{ n: 0, fault: 'throw' }, { n: 1 }, { n: 2, values: 2 }, { n: 3 }];
    const pool$ = createHarness({ size: 1 }).poolOf(tasks, { processResult: (result) => result });
    expect((await report(pool$)).failure?.error).toBeInstanceOf(TaskError);
  });

  it('rejects an invalid option at the call', () => {
    const { poolOf, open } = createHarness();
    expect(() => poolOf([], { queueCapacity: 0 })).toThrow('queueCapacity must be a positive integer: got 0');
    expect(() => poolOf([], { ordered: true, priority: () => 1 })).toThrow(OptionError);
    expect(() => poolOf([], { perKey: { concurrency: 2 } })).toThrow(OptionError);
    expect(() => poolOf([], { timeouts: 1 } as never)).toThrow('did you mean "timeout"?');
    expect(() => poolOf(5 as never)).toThrow(OptionError);
    expect(() => open({ maxQueue: -1 })).toThrow('maxQueue must be a non-negative integer: got -1');
  });
});

describeContract((createHarness) => {
  it('gives each task exactly one outcome', async () => {
    const harness = createHarness({ size: 2 });
    const deadLetters = deadLetterCollector();
    const tasks = jobs(1_500).map((job): Job => (job.n % 100 === 0 ? { ...job, fault: 'throw' } : job));
    const { results, status } = await report(harness.poolOf(tasks, { deadLetters }));
    expect(sorted([...results, ...deadLetters.letters.map(({ index }) => index)])).toEqual(range(1_500));
    expect(sorted(harness.all('start'))).toEqual(range(1_500));
    expect(status).toMatchObject({ pulled: 1_500, done: 1_485, failed: 15, total: 1_500, lostWorkers: 0 });
  });

  it('pulls no further ahead than queueCapacity + size × concurrencyPerWorker', async () => {
    const scheduler = endlessJobs();
    const pool$ = createHarness({ concurrencyPerWorker: 2 }).poolOf(scheduler, { queueCapacity: 5 });
    const ahead: number[] = [];
    let settled = 0;
    pool$.observe({
      done(_, tasks) {
        ahead.push(scheduler.pulled - settled);
        settled += tasks.length;
      },
    });
    await all(pool$.pipe(take(100)));
    expect(Math.max(...ahead)).toBe(7);
  });

  it('starts tasks in the order in which they were pulled', async () => {
    const harness = createHarness();
    await report(harness.poolOf(jobs(300)));
    expect(harness.all('start')).toEqual(range(300));
  });

  it('does not end while all workers are idle and the scheduler has not ended', async () => {
    const tasks$ = new Subject<Job>();
    const pool$ = createHarness().poolOf(tasks$);
    const ended = report(pool$);
    tasks$.next({ n: 0 });
    expect(await until(pool$.status$, ({ done }) => done === 1)).toMatchObject({ phase: 'running', inFlight: 0 });
    tasks$.next({ n: 1 });
    tasks$.complete();
    expect(await ended).toMatchObject({ results: [0, 1], failure: undefined });
  });

  it('completes without tasks', async () => {
    expect(await report(createHarness().poolOf([]))).toMatchObject({ results: [], failure: undefined });
  });

  it('still reclaims tasks after a worker has started every task of an earlier revocation', async () => {
    useBatchesOf(50);
    const harness = createHarness({ size: 2 });
    let gate = 1;
    const revoke = vi.spyOn(RevocableTasks.prototype, 'revoke').mockImplementationOnce(() => {
      // The worker wins the race for each task, so it has no task to return.
      harness.openGate(gate);
      return Object.assign([], { isPart: true } as const);
    });
    onTestFinished(() => revoke.mockRestore());
    const scheduler = new Subject<Job>();
    const ended = report(harness.poolOf(scheduler));
    for (; gate <= 6; gate++) {
      for (const job of jobs(200)) scheduler.next(job.n === 120 ? { ...job, gate } : job);
      await harness.seen('end', 200 * gate - 1);
      harness.openGate(gate);
      await harness.seen('end', 200 * gate);
    }
    scheduler.complete();
    expect((await ended).results).toHaveLength(1_200);
  });

  it.each(['unsubscribe', 'signal', 'terminate'])('aborts and releases everything once on %s', async (how) => {
    const harness = createHarness();
    const scheduler = endlessJobs({ gate: 1 });
    const [abort, reason, errors] = [new AbortController(), new Error('enough'), [] as unknown[]];
    const pool$ = harness.poolOf(scheduler, { signal: abort.signal, gracePeriod: 5_000 });
    const subscription = pool$.subscribe({ error: (error) => errors.push(error) });
    await harness.seen('start');
    if (how === 'unsubscribe') subscription.unsubscribe();
    else if (how === 'signal') abort.abort(reason);
    else await pool$.terminate(reason);
    await until(pool$.quorum$, ({ allStopped }) => allStopped);
    expect(await expectEnd(pool$)).toMatchObject({ done: 0, cancelled: scheduler.pulled });
    await expect.poll(() => errors).toEqual(how === 'unsubscribe' ? [] : [reason]);
    expect([scheduler.released, harness.all('abort'), harness.all('teardown').length]).toEqual([1, [0], 1]);
  });

  it('finishes what it has pulled on drain, and completes', async () => {
    const harness = createHarness();
    const scheduler = endlessJobs({ gate: 1 });
    const pool$ = harness.poolOf(scheduler, { queueCapacity: 4 });
    const ended = report(pool$);
    await harness.seen('start');
    pool$.drain();
    expect(latest(pool$.status$)).toMatchObject({ phase: 'draining', closing: true });
    harness.openGate(1);
    expect(await ended).toMatchObject({ results: range(scheduler.pulled), failure: undefined });
    expect(scheduler.released).toBe(1);
  });

  it('dispatches nothing while paused', async () => {
    const pool$ = createHarness().poolOf(jobs(3));
    pool$.pause();
    const ended = report(pool$);
    const status = await until(pool$.status$, ({ pulled, workers }) => pulled === 3 && workers[0]?.state === 'idle');
    expect(status).toMatchObject({ paused: true, queued: 3 });
    pool$.resume();
    expect((await ended).results).toEqual(range(3));
  });

  it('shares a run among subscribers, and starts again after it has ended or was unsubscribed from', async () => {
    const harness = createHarness();
    const pool$ = harness.poolOf(() => jobs(3));
    expect(await Promise.all([all(pool$), all(pool$)])).toEqual([range(3), range(3)]);
    expect(harness.all('start')).toEqual(range(3));
    expect(await firstValueFrom(pool$)).toBe(0);
    expect(await all(pool$)).toEqual(range(3));
  });
});
