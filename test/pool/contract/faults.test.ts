import {
  OptionError,
  OverflowError,
  pullFrom,
  SourceError,
  SpawnError,
  TaskError,
  TaskTimeoutError,
  WorkerLostError,
} from 'rearguard';
import { config, from } from 'rxjs';
import { expect, it } from 'vitest';
import { describeContract, type Job } from '../../support/contract/constructors.js';
import { endlessJobs, jobs, letterBox, range, sorted } from '../../support/contract/jobs.js';
import { all, fixture, latest, report, until } from '../../support/pools.js';
import { withoutExtensions } from '../../support/start-timeout.js';
import { useBatchesOf } from '../../support/stream-tuning.js';

describeContract((hire) => {
  it('errors with all that the solver has thrown, and releases the scheduler', async () => {
    const scheduler = endlessJobs({ fault: 'throw' });
    const error = (await report(hire().mission(scheduler))).failure?.error as TaskError;
    expect(error).toBeInstanceOf(TaskError);
    expect(error).toMatchObject({ task: { n: 0 }, attempts: 1, cause: expect.any(RangeError) });
    expect(error.cause).toMatchObject({ message: 'no 0', code: 'E_NO', n: 0, cause: expect.any(TypeError) });
    expect((error.cause as Error).stack).toContain('contract.worker.mjs');
    expect(scheduler.released).toBe(1);
  });

  it('fails only the task that rejects with undefined, or that cannot be cloned either way', async () => {
    const deadLetters = letterBox();
    const bad: Job[] = [
      { n: 50, fault: 'rejectUndefined' },
      { n: 51, value: () => 0 },
      { n: 52, answer: 'function' },
    ];
    const { results } = await report(hire().mission([...jobs(50), ...bad, { n: 53 }], { deadLetters }));
    expect(sorted(results)).toEqual([...range(50), 53]);
    expect(deadLetters.letters.sort((a, b) => a.index - b.index).map(({ error }) => error)).toMatchObject([
      { name: 'TaskError', task: bad[0], cause: undefined },
      { name: 'TaskError', task: bad[1], cause: { name: 'DataCloneError' } },
      { name: 'TaskError', task: bad[2], cause: { name: 'DataCloneError' } },
    ]);
  });

  it('retries as when and delay say, and keeps the history', async () => {
    const deadLetters = letterBox();
    const delays: string[] = [];
    const retry = {
      count: 2,
      shouldRetry: (_: unknown, { n }: Job) => n !== 2,
      delay: (error: unknown, attempt: number) => delays.push(`${(error as Error).message} at ${attempt}`),
    };
    const tasks: Job[] = [
      { n: 0, fault: 'throw', times: 1, answer: 'context' },
      { n: 1, fault: 'throw' },
      { n: 2, fault: 'throw' },
    ];
    const { results, status } = await report(hire().mission(tasks, { retry, deadLetters }));
    expect(results).toMatchObject([{ attempt: 2 }]);
    expect(delays.sort()).toEqual(['no 0 at 1', 'no 1 at 1', 'no 1 at 2']);
    expect(deadLetters.letters.sort((a, b) => a.index - b.index)).toMatchObject([
      { task: tasks[1], attempts: 3, history: [{ attempt: 1 }, { attempt: 2 }, { attempt: 3 }] },
      { task: tasks[2], attempts: 1 },
    ]);
    expect(status.retried).toBe(3);
  });

  it('gives no worker to a task that waits for its retry', async () => {
    const pool$ = hire().mission([{ n: 0, fault: 'throw' }, { n: 1 }], { retry: { count: 1, delay: 3_600_000 } });
    const subscription = pool$.subscribe();
    expect(await until(pool$.status$, ({ done }) => done === 1)).toMatchObject({ waitingRetry: 1, inFlight: 0 });
    subscription.unsubscribe();
  });

  it.each(['exit', 'uncaught', 'unhandled', 'outOfMemory'] as const)(
    'replaces a worker after %s, and charges only the task that ran',
    async (fault) => {
      useBatchesOf(6);
      const crew = hire({ resourceLimits: { maxOldGenerationSizeMb: 32 } });
      const tasks = jobs(6, { answer: 'context' }).map((job) => (job.n === 0 ? { ...job, fault, times: 1 } : job));
      const { results, status } = await report(crew.mission(tasks, { ordered: true }));
      expect(results).toMatchObject([2, 1, 1, 1, 1, 1].map((attempt) => ({ attempt })));
      expect(status.lostWorkers).toBe(1);
    },
  );

  it('gives up a task that has lost maxCrashes workers, but not those that ran beside it', async () => {
    const crew = hire({ concurrencyPerWorker: 2 });
    const deadLetters = letterBox();
    const tasks: Job[] = [
      { n: 0, fault: 'exit', gate: 1 },
      { n: 1, fault: 'hang', times: 1 },
    ];
    const ended = report(crew.mission(tasks, { maxCrashes: 2, deadLetters }));
    await crew.seen('start', 2);
    crew.openGate(1);
    expect(await ended).toMatchObject({ results: [1], status: { lostWorkers: 2 } });
    expect(deadLetters.letters).toMatchObject([{ index: 0, attempts: 2, error: expect.any(WorkerLostError) }]);
    expect(deadLetters.letters[0]?.error).toMatchObject({ exitCode: 7 });
  });

  it('aborts a task after its timeout, and ignores its late answer', async () => {
    const crew = hire();
    const deadLetters = letterBox();
    const options = { timeout: () => 30, gracePeriod: 20_000, retry: 1, deadLetters };
    expect(await report(crew.mission(jobs(1, { fault: 'hang' }), options))).toMatchObject({
      results: [],
      status: { lostWorkers: 0 },
    });
    expect(deadLetters.letters).toMatchObject([{ attempts: 2, error: expect.any(TaskTimeoutError) }]);
    await crew.seen('abort');
  });

  it('replaces a worker that does not give up within gracePeriod', async () => {
    const pool = hire().open({ gracePeriod: 800 });
    await expect(pool.run({ n: 0, fault: 'spin' }, { timeout: 50 })).rejects.toThrow(TaskTimeoutError);
    expect(await pool.run({ n: 1 })).toBe(1);
    expect(latest(pool.status$).lostWorkers).toBe(1);
  });

  it.each([
    ['is missing', { worker: fixture('missing.worker.mjs') }, /missing\.worker/],
    ['has a syntax error', { worker: fixture('syntax-error.worker.mjs') }, /SyntaxError/],
    ['throws at its start', { worker: fixture('throws-at-start.worker.mjs') }, /Error: /],
    ['never gets ready', { worker: fixture('exposes-nothing.worker.mjs'), startTimeout: 20 }, /20 ms/],
  ])('says why if the worker file %s', async (_, options, why) => {
    const crew = hire(options);
    const error = await new Promise<Error>((error) => crew.mission(jobs(1)).subscribe({ error }));
    expect(error).toBeInstanceOf(SpawnError);
    expect(withoutExtensions(`${error.message} ${error.cause}`)).toMatch(why);
  });

  it('delivers what was pulled before the scheduler threw', async () => {
    const cause = new Error('dry');
    function* scheduler() {
      yield* jobs(3);
      throw cause;
    }
    const { results, failure } = await report(hire().mission(scheduler));
    expect([results, failure?.error]).toEqual([range(3), expect.any(SourceError)]);
    expect(failure?.error).toMatchObject({ cause });
  });

  it.each(['error', 'drop-newest', 'drop-oldest'] as const)('follows the overflow strategy %s', async (strategy) => {
    const jobs$ = pullFrom(from(jobs(50)), { overflow: { strategy, limit: 3 } });
    const { results, failure, status } = await report(hire().mission(jobs$, { queueCapacity: 2 }));
    expect(failure?.error instanceof OverflowError).toBe(strategy === 'error');
    expect(results.length).toBeLessThanOrEqual(6);
    expect(results.includes(49)).toBe(strategy === 'drop-oldest');
    expect(status.dropped).toBe(strategy === 'error' ? 1 : 50 - results.length);
  });

  it('goes on if a next handler throws', async ({ onTestFinished }) => {
    const reported: unknown[] = [];
    config.onUnhandledError = (error) => reported.push(error);
    onTestFinished(() => {
      config.onUnhandledError = null;
    });
    const pool$ = hire().mission(jobs(3));
    pool$.subscribe((n) => {
      throw n;
    });
    expect(await all(pool$)).toEqual(range(3));
    await expect.poll(() => reported).toEqual(range(3));
  });

  it.each(['processResult', 'key'])('errors with what %s throws', async (option) => {
    const error = new Error('mine');
    const fail = () => {
      throw error;
    };
    expect((await report(hire().mission(jobs(3), { [option]: fail }))).failure?.error).toBe(error);
  });

  it('errors if a task fails while the results of its batch are on their way to processResult', async () => {
    useBatchesOf(4);
    const tasks: Job[] = [{ n: 0, fault: 'throw' }, { n: 1 }, { n: 2, values: 2 }, { n: 3 }];
    const pool$ = hire({ size: 1 }).mission(tasks, { processResult: (result) => result });
    expect((await report(pool$)).failure?.error).toBeInstanceOf(TaskError);
  });

  it('refuses a wrong option at the call', () => {
    const { mission, open } = hire();
    expect(() => mission([], { queueCapacity: 0 })).toThrow('queueCapacity must be a positive integer: got 0');
    expect(() => mission([], { ordered: true, priority: () => 1 })).toThrow(OptionError);
    expect(() => mission([], { perKey: { concurrency: 2 } })).toThrow(OptionError);
    expect(() => mission([], { timeouts: 1 } as never)).toThrow('did you mean "timeout"?');
    expect(() => mission(5 as never)).toThrow(OptionError);
    expect(() => open({ maxQueue: -1 })).toThrow('maxQueue must be a non-negative integer: got -1');
  });
});
