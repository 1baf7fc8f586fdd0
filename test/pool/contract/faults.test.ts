import { OptionError, OverflowError, pullFrom, TaskError, WorkerLostError } from 'rearguard';
import { config, from } from 'rxjs';
import { expect, it } from 'vitest';
import { describeContract, type Job } from '../../support/contract/constructors.js';
import { deadLetterCollector, endlessJobs, jobs, range, sorted } from '../../support/contract/jobs.js';
import { all, report } from '../../support/pools.js';
import { useBatchesOf } from '../../support/stream-tuning.js';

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

  it.each(['processResult', 'key'])('errors with what %s throws', async (option) => {
    const error = new Error('mine');
    const fail = () => {
      throw error;
    };
    expect((await report(createHarness().poolOf(jobs(3), { [option]: fail }))).failure?.error).toBe(error);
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
