import { Readable } from 'node:stream';
import {
  fromDemand,
  fromThread,
  OptionError,
  QueueFullError,
  type Scheduler,
  solveWith,
  TaskError,
  WorkerLostError,
} from 'rearguard';
import { from, mergeMap, take } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { describeContract, type Job } from '../support/contract/constructors.js';
import { endlessJobs, jobs, range, sorted } from '../support/contract/jobs.js';
import { all, fixture, latest, report, until } from '../support/pools.js';
import { iterateOn, outcomesOn, solveAll, solveOn } from '../support/solve-on.js';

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
    const pool = harness.open({ gracePeriod: 5_000 });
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

describe('features', () => {
  const HOUR = 3_600_000;
  const parity = ({ n }: Job): number => n % 2;

  const SCHEDULERS: Record<string, (tasks: Job[]) => Scheduler<Job>> = {
    'an iterator': (tasks) => tasks.values(),
    'an async generator function': (tasks) =>
      async function* () {
        yield* tasks;
      },
    'a Node stream': (tasks) => Readable.from(tasks),
    'a web stream': (tasks) => Readable.toWeb(Readable.from(tasks)),
    'an Observable': (tasks) => from(tasks),
    fromDemand: (tasks) =>
      fromDemand((demand$) =>
        demand$.pipe(
          mergeMap((count) => tasks.splice(0, count)),
          take(tasks.length),
        ),
      ),
    fromThread: (tasks) => fromThread<Job>(fixture('contract/scheduler.worker.mjs'), tasks),
  };

  describeContract((createHarness) => {
    it.each(Object.entries(SCHEDULERS))('takes tasks from %s', async (_, make) => {
      expect(await all(createHarness().poolOf(make(jobs(20)), { queueCapacity: 4 }))).toEqual(range(20));
    });

    it('carries every value that can be cloned', async () => {
      const values = [
        undefined,
        null,
        0,
        -0,
        '',
        false,
        Number.NaN,
        1n,
        new Date(5),
        /a/g,
        [1],
        new Map([[1, new Set([2])]]),
        Float64Array.of(1.5),
        'x'.repeat(1_500_000),
      ];
      const tasks = values.map((value, n): Job => ({ n, value, answer: 'value' }));
      const results = await all(createHarness().poolOf(tasks, { ordered: true }));
      expect(results).toEqual(values);
      expect((results.at(-2) as Float64Array).buffer.byteLength).toBe(8);
    });

    it.each([1, 2])('runs %i of a key at a time', async (concurrency) => {
      const harness = createHarness({ concurrencyPerWorker: 6 });
      const results = all(harness.poolOf(jobs(20, { gate: 1 }), { key: parity, perKey: { concurrency } }));
      await harness.seen('start', 2 * concurrency);
      expect(sorted(harness.all('start'))).toEqual(range(2 * concurrency));
      harness.openGate(1);
      expect(sorted(await results)).toEqual(range(20));
      expect([0, 1].map((key) => harness.peak((n) => n % 2 === key))).toEqual([concurrency, concurrency]);
    });

    it.each([
      ['priority', { priority: ({ n }: Job) => n * 100 }, [5, 4, 3, 2, 1, 0]],
      ['perKey.fair', { key: ({ n }: Job) => n < 3, perKey: { fair: true, concurrency: 3 } }, [0, 3, 1, 4, 2, 5]],
    ])('sorts the queue by %s', async (_, options, order) => {
      const pool$ = createHarness().poolOf(jobs(6), options);
      pool$.pause();
      const results = all(pool$);
      await until(pool$.status$, ({ queued }) => queued === 6);
      pool$.resume();
      expect(await results).toEqual(order);
    });

    it.each([
      ['rate', { rate: { limit: 4, interval: HOUR } }],
      ['perKey.rate', { key: parity, perKey: { rate: { limit: 2, interval: HOUR } } }],
    ])('dispatches no more than %s allows', async (_, options) => {
      const pool$ = createHarness({ concurrencyPerWorker: 2 }).poolOf(jobs(10), options);
      const subscription = pool$.subscribe();
      expect(await until(pool$.status$, ({ done }) => done >= 4)).toMatchObject({ done: 4, queued: 6 });
      subscription.unsubscribe();
    });

    it('gives each task a unique id', async () => {
      const results = await all(
        createHarness().poolOf(jobs(20, { answer: 'context', children: jobs(1, { answer: 'context' }) })),
      );
      expect(new Set((results as { taskId: number }[]).map(({ taskId }) => taskId)).size).toBe(40);
    });

    it('emits all results of a task before those of the next with ordered', async () => {
      const tasks = [3, 0, 2].map((values, n) => ({ n, values }));
      expect(await all(createHarness({ concurrencyPerWorker: 3 }).poolOf(tasks, { ordered: true }))).toEqual([
        '0.0',
        '0.1',
        '0.2',
        '2.0',
        '2.1',
      ]);
    });

    it.each([
      [3, ['0.0', '0.1', '0.2'], undefined],
      [1, ['0.0', '0.1'], { error: expect.any(WorkerLostError) }],
    ] as const)(
      'repeats no result if a worker is lost within a generator, with maxCrashes: %i',
      async (maxCrashes, results, failure) => {
        const harness = createHarness();
        const pool$ = harness.poolOf([{ n: 0, values: 3, gate: 1, fault: 'exit', times: 1 }], { maxCrashes });
        const ended = report(pool$);
        await until(pool$, (value) => value === '0.1');
        harness.openGate(1);
        expect(await ended).toMatchObject({ results, failure });
      },
    );

    it('chooses a solver by its name', async () => {
      const { poolOf } = createHarness({ env: { KIND: 'named' } });
      expect(await all(poolOf(jobs(3), {}, 'double'))).toEqual([0, 2, 4]);
      await expect(all(poolOf(jobs(3), {}, 'triple'))).rejects.toThrow(OptionError);
    });

    it('reports events to an observer', async () => {
      const pool$ = createHarness().poolOf(jobs(1, { fault: 'throw', times: 1 }), { retry: 1 });
      const expected = ['workerReady', 'started', 'retried', 'started', 'done', 'workerStopped'];
      const events: string[] = [];
      pool$.observe(Object.fromEntries(expected.map((event) => [event, () => events.push(event)])));
      await all(pool$);
      expect(events).toEqual(expected);
    });

    it('reports progress before the result', async () => {
      const seen: unknown[] = [];
      const pool$ = createHarness().poolOf([{ n: 7, report: 'half' }], {
        onProgress: (value, { n }) => seen.push(`${value} of ${n}`),
      });
      await pool$.forEach((result) => void seen.push(result));
      expect(seen).toEqual(['half of 7', 7]);
    });

    it('recycles workers without losing a task', async () => {
      const ended = await report(createHarness({ recycle: { maxTasks: 3 } }).poolOf(jobs(6, { answer: 'context' })));
      const workers = (ended.results as { workerId: number }[]).map(({ workerId }) => workerId);
      expect(workers.map((id) => workers.indexOf(id))).toEqual([0, 0, 0, 3, 3, 3]);
      expect(ended.status).toMatchObject({ lostWorkers: 0, retried: 0 });
    });
  });
});
