import { Readable } from 'node:stream';
import { OptionError, QueueFullError, solveWith, TaskError } from 'rearguard';
import { from } from 'rxjs';
import { expect, it } from 'vitest';
import { describeContract, type Job } from '../../support/contract/constructors.js';
import { endlessJobs, jobs, range, sorted } from '../../support/contract/jobs.js';
import { all, latest } from '../../support/pools.js';
import { iterateOn, outcomesOn, solveAll, solveOn } from '../../support/solve-on.js';

describeContract((createHarness) => {
  it('serves calls, subscribers, loops and streams at the same time', async () => {
    const pool = createHarness({ size: 2 }).open();
    const results = await Promise.all([
      Promise.all(jobs(50).map((job) => pool.run(job))),
      solveAll(pool, jobs(50)),
      all(solveOn(pool, jobs(50))).then(sorted),
      all(from(iterateOn(pool, jobs(50), { ordered: true }))),
      all(from(Readable.from(solveOn(pool, Readable.from(jobs(50)), { ordered: true })))),
      all(from(jobs(50)).pipe(solveWith(pool, { ordered: true }))),
    ]);
    expect(results).toEqual(range(6).map(() => range(50)));
    await pool.onIdle();
    expect(latest(pool.status$)).toMatchObject({ phase: 'running', done: 300 });
  });

  it('reports outcomes with their metadata', async () => {
    const tasks: Job[] = [{ n: 7 }, { n: 8, fault: 'throw' }];
    const facts = { workerId: expect.any(Number), waitTime: expect.any(Number), runTime: expect.any(Number) };
    expect(await all(outcomesOn(createHarness().open(), tasks, { retry: 1 }))).toEqual([
      { ...facts, status: 'done', value: 7, task: tasks[0], index: 0, attempts: 1 },
      { ...facts, status: 'failed', error: expect.any(TaskError), task: tasks[1], index: 1, attempts: 2 },
    ]);
  });

  it('aborts the solver of a cancelled call, and never starts one that waited', async () => {
    const harness = createHarness();
    const pool = harness.open();
    const abort = new AbortController();
    const calls = jobs(2, { gate: 1 }).map((job) => pool.run(job, { signal: abort.signal }).catch((reason) => reason));
    await harness.seen('start');
    abort.abort('enough');
    expect(await Promise.all([...calls, pool.run({ n: 2 })])).toEqual(['enough', 'enough', 2]);
    expect([harness.all('start'), harness.all('abort')]).toEqual([[0, 2], [0]]);
  });

  it('releases the scheduler of a loop that exits early, and stays open', async () => {
    const pool = createHarness().open();
    const scheduler = endlessJobs();
    for await (const n of iterateOn(pool, scheduler)) if (n === 3) break;
    expect([scheduler.released, await pool.run({ n: 5 })]).toEqual([1, 5]);
  });

  it('runs the calls of a key one after the other', async () => {
    const harness = createHarness({ concurrencyPerWorker: 3 });
    const pool = harness.open();
    await Promise.all(jobs(10).map((job) => pool.run(job, { key: 'one' })));
    expect([harness.all('start'), harness.peak()]).toEqual([range(10), 1]);
  });

  it('starts calls by their priority', async () => {
    const harness = createHarness();
    const pool = harness.open();
    pool.pause();
    const calls = jobs(3).map((job) => pool.run(job, { priority: job.n * 100 }));
    pool.resume();
    await Promise.all(calls);
    expect(harness.all('start')).toEqual([2, 1, 0]);
  });

  it('rejects calls beyond maxQueue until there is capacity', async () => {
    const harness = createHarness();
    const pool = harness.open({ maxQueue: 1 });
    const first = pool.run({ n: 0, gate: 1 });
    await harness.seen('start');
    const second = pool.run({ n: 1 });
    await expect(pool.run({ n: 2 })).rejects.toThrow(QueueFullError);
    harness.openGate(1);
    await pool.waitForCapacity();
    expect(await Promise.all([first, second, pool.run({ n: 3 })])).toEqual([0, 1, 3]);
  });

  it('calls solvers by their names', async () => {
    const pool = createHarness({ env: { KIND: 'named' } }).open();
    expect(await pool.solver('double').run({ n: 4 })).toBe(8);
    await expect(pool.run({ n: 4 })).rejects.toThrow(OptionError);
    expect(latest(pool.status$).solvers).toMatchObject({ double: { done: 1 } });
  });

  it('broadcasts once to each worker, also to one that starts later', async () => {
    const pool = createHarness({ concurrencyPerWorker: 2 }).open();
    pool.broadcast('a');
    expect(await pool.run({ n: 0, answer: 'observed' })).toEqual(['a']);
    pool.broadcast('b');
    expect(await pool.run({ n: 1, answer: 'observed' })).toEqual(['a', 'b']);
    expect(await pool.run({ n: 2, answer: 'observed', fault: 'exit', times: 1 })).toEqual(['a', 'b']);
  });

  it('accepts maxCrashes per call', async () => {
    const pool = createHarness().open();
    await expect(pool.run({ n: 0, fault: 'exit', times: 1 }, { maxCrashes: 1 })).rejects.toMatchObject({
      name: 'WorkerLostError',
      message: expect.stringContaining('crash 1, maxCrashes is 1'),
    });
  });
});
