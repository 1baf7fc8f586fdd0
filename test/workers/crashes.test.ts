import { Worker } from 'node:worker_threads';
import { createPool, type Outcome, TaskError, WorkerLostError } from 'rearguard';
import { lastValueFrom, tap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { gate } from '../support/gate.js';
import { describeOnThreads, isolation } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import {
  all,
  anyWorker,
  closed,
  echoes,
  expectEnd,
  open,
  runPool,
  type TestTask,
  typedFixture,
  until,
} from '../support/pools.js';
import { start } from '../support/programs.js';
import { outcomesOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

const otherTasks = echoes(60);

expectNothingLeftBehind();

describe('a worker that exits', () => {
  it.each([0, 3])('names the task and the reason when its worker exits with code %i', async (code) => {
    const task = { do: 'exit', code };
    const { failure, status } = await runPool([task, ...otherTasks], { size: 1, maxCrashes: 1 });
    expect(failure?.error).toBeInstanceOf(WorkerLostError);
    expect(failure?.error).toBeInstanceOf(TaskError);
    expect(failure?.error).toMatchObject({
      name: 'WorkerLostError',
      task,
      attempts: 1,
      reason: `exited with code ${code}`,
      exitCode: code,
      signal: undefined,
      pid: isolation() === 'process' ? expect.any(Number) : undefined,
    });
    expect(status.lostWorkers).toBe(1);
  });

  it('requeues the rest of the batch without using an attempt', async () => {
    useBatchesOf(41);
    const turns = [
      { do: 'exit', code: 1 },
      { do: 'echo', value: 20 },
    ];
    const pool = open({ size: 1 });
    const tasks = [...echoes(20), { do: 'inTurn', turns }, ...echoes(20)];
    const outcomes = await all(outcomesOn(pool, tasks));
    expect(outcomes.map(({ index }) => index)).toEqual([...tasks.keys()]);
    expect(outcomes.filter(({ attempts }) => attempts > 1)).toMatchObject([{ index: 20, attempts: 2 }]);
    await closed(pool);
  });

  it('blames only the running tasks when a worker with concurrent tasks exits', async () => {
    useBatchesOf(6);
    const held = gate();
    const pool = open({ size: 1, concurrencyPerWorker: 2 });
    const turns = [
      { do: 'never', gate: held.cells },
      { do: 'echo', value: 'neighbour' },
    ];
    const dies = [{ do: 'resultThen', gate: held.cells, value: 0, next: { do: 'exit', code: 2 } }, ...echoes(4)];
    const done: Outcome<TestTask, unknown>[] = [];
    const ended = lastValueFrom(
      outcomesOn(pool, [{ do: 'inTurn', turns }, ...dies]).pipe(tap((each) => done.push(each))),
    );
    await until(pool.status$, (status) => status.done === 5);
    held.open();
    await ended;
    expect(done).toHaveLength(6);
    for (const { index, attempts } of done) expect(attempts).toBe(index === 0 ? 2 : 1);
    expect(await closed(pool)).toMatchObject({ done: 6, retried: 1, lostWorkers: 1 });
  });

  describeOnThreads('on threads', () => {
    it('runs the task again in another worker, maxCrashes times, and finishes all other tasks', async () => {
      const letters: unknown[] = [];
      const { results, failure, status } = await runPool(
        [...otherTasks.slice(0, 30), { do: 'exit', code: 3 }, ...otherTasks.slice(30)],
        {
          deadLetters: { next: (letter) => letters.push(letter) },
        },
      );
      expect(failure).toBeUndefined();
      expect(results.sort((a, b) => Number(a) - Number(b))).toEqual([...otherTasks.keys()]);
      expect(status).toMatchObject({ done: 60, failed: 1, lostWorkers: 3 });
      expect(letters).toMatchObject([
        {
          index: 30,
          attempts: 3,
          error: { name: 'WorkerLostError', exitCode: 3 },
          history: [{ attempt: 1 }, { attempt: 2 }, { attempt: 3 }],
        },
      ]);
    });

    it('reruns the task if its thread is terminated externally', async () => {
      const threads: Worker[] = [];
      const create = (): Worker => {
        const thread = new Worker(anyWorker);
        threads.push(thread);
        return thread;
      };
      const pool = createPool(create, { size: 1 });
      const held = gate();
      const call = pool.run({ do: 'gate', gate: held.cells, value: 'again' });
      await held.arrived(1);
      void threads[0]?.terminate();
      await held.arrived(2);
      held.open();
      expect(await call).toBe('again');
      expect(await closed(pool)).toMatchObject({ done: 1, retried: 1, lostWorkers: 1 });
    });

    it('continues when many tasks crash their workers simultaneously', async () => {
      const letters: unknown[] = [];
      const tasks = Array.from({ length: 18 }, (_, value) =>
        value % 6 === 0 ? { do: 'exit', code: 1 } : { do: 'echo', value },
      );
      const { results, failure, status } = await runPool(tasks, {
        size: 3,
        maxCrashes: 2,
        deadLetters: { next: (letter) => letters.push(letter) },
      });
      expect(failure).toBeUndefined();
      expect(results).toHaveLength(15);
      expect(new Set(results).size).toBe(15);
      expect(letters).toHaveLength(3);
      expect(status).toMatchObject({ done: 15, failed: 3, retried: 3, lostWorkers: 6 });
    });
  });
});

describe('uncaught errors', () => {
  it.each([
    ['throws an uncaught error', 'uncaught'],
    ['leaves a rejection unhandled', 'unhandled'],
  ])('names the task and the cause when it %s', async (_, action) => {
    const task = { do: action, message: 'out of the blue' };
    const { failure, status } = await runPool([task, ...otherTasks], { size: 1, maxCrashes: 1 });
    const error = failure?.error as WorkerLostError;
    expect(error).toBeInstanceOf(WorkerLostError);
    expect(error.task).toBe(task);
    expect(error.reason).toBe('crashed with an uncaught error (Error: out of the blue)');
    expect(error.cause).toMatchObject({ name: 'Error', message: 'out of the blue' });
    expect(error.exitCode).toBe(1);
    expect(status.lostWorkers).toBe(1);
  });

  describe('the cause of a crash is preserved', () => {
    it.each([
      ['abort', false, 'AbortError: gone', { name: 'AbortError', message: 'gone', code: 20 }],
      ['text', false, 'boom', 'boom'],
      ['nothing', false, 'undefined', undefined],
      ['nothing', true, 'undefined', undefined],
      ['object', true, '{"code":7}', { code: 7 }],
      ['many', true, 'AggregateError: many', { name: 'AggregateError', errors: [{ message: 'one' }] }],
    ])('%s (as a rejection: %s)', async (what, rejected, words, cause) => {
      const { failure } = await runPool([{ do: 'dieOf', what, rejected }], { maxCrashes: 1 });
      const error = failure?.error as WorkerLostError;
      expect(error).toBeInstanceOf(WorkerLostError);
      expect(error.reason).toBe(`crashed with an uncaught error (${words})`);
      if (typeof cause === 'object') expect(error.cause).toMatchObject(cause);
      else expect(error.cause).toBe(cause);
    });
  });

  it('does not report an error that the worker has handled', async () => {
    const { failure } = await runPool([{ do: 'surviveThenExit' }], { maxCrashes: 1 });
    expect(failure?.error).toMatchObject({ reason: 'exited with code 3', exitCode: 3, cause: undefined });
  });

  it('blames no task for a rejection that follows the result', async () => {
    useBatchesOf(1);
    const next = { do: 'unhandled', message: 'too late' };
    const pool = open({ size: 1 });
    const tasks = otherTasks.slice(0, 3).map((first) => ({ do: 'resultThenAtOnce', first, next }));
    const outcomes = await all(outcomesOn(pool, tasks));
    expect(outcomes.map(({ index }) => index).sort()).toEqual([...tasks.keys()]);
    for (const outcome of outcomes) expect(outcome).toMatchObject({ status: 'done', attempts: 1 });
    expect(await pool.run({ do: 'echo', value: 'after' })).toBe('after');
    await pool.terminate();
  });

  it('fails the task, not the worker, when its stack overflows', async () => {
    const pool = open({ size: 1 });
    await expect(pool.run({ do: 'recurse' })).rejects.toMatchObject({
      name: 'TaskError',
      cause: { name: 'RangeError' },
    });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
  });

  describeOnThreads('on threads', () => {
    it.each(['--node-snapshot', '--no-node-snapshot'])(
      'calls a listener once for each throw, with %s',
      async (flag) => {
        const ending = await start('node', [flag, 'test/fixtures/handles-errors.mjs']).ended;
        expect(ending).toMatchObject({ code: 0, stdout: '2\n' });
      },
    );

    it.each([
      ['uncaught', undefined],
      ['unhandled', 'UnhandledRejectionError'],
    ])('reruns only the task that left an error %s', async (action, errorOfClose) => {
      const turns = [
        { do: action, message: 'once' },
        { do: 'echo', value: 'done again' },
      ];
      const pool = open({ size: 1 });
      const outcomes = await all(outcomesOn(pool, [...otherTasks, { do: 'inTurn', turns }, ...otherTasks]));
      expect(outcomes).toHaveLength(121);
      expect(outcomes.filter(({ attempts }) => attempts > 1)).toMatchObject([{ value: 'done again', attempts: 2 }]);
      expect(await pool.close().catch(({ name }) => name)).toBe(errorOfClose);
      expect(await expectEnd(pool)).toMatchObject({ done: 121, retried: 1, lostWorkers: 1 });
    });
  });
});

describe('a corrupt worker', () => {
  it('a trap in the middle of a batch fails only its task, even if the teardown traps too', async () => {
    useBatchesOf(16);
    const options = { size: 1, isolation: isolation() };
    const pool = createPool(typedFixture<number | string, number>('workers/traps.worker.mjs'), options);
    const tasks = Array.from({ length: 100 }, (_, at) => (at === 20 ? 'bad' : at));
    const outcomes = await all(outcomesOn(pool, tasks));
    await pool.close();
    expect(outcomes.sort((a, b) => a.index - b.index)).toMatchObject(
      tasks.map((task, at) => ({
        task,
        status: at === 20 ? 'failed' : 'done',
        attempts: 1,
        workerId: at > 20 ? 2 : 1,
      })),
    );
  });
});

describeOnThreads('running out of memory', () => {
  const resourceLimits = { maxOldGenerationSizeMb: 24 };

  it.each(['outOfMemory', 'outOfMemoryByMap'])(
    'ends with the reason when a worker runs out of memory, and the process survives: %s',
    async (action) => {
      const { failure, status } = await runPool([{ do: action }], { size: 1, maxCrashes: 1, resourceLimits });
      expect(failure?.error).toBeInstanceOf(WorkerLostError);
      expect(failure?.error).toMatchObject({
        reason: 'ran out of memory',
        cause: { code: 'ERR_WORKER_OUT_OF_MEMORY' },
      });
      expect(status).toMatchObject({ failed: 1, lostWorkers: 1 });
    },
  );

  it('is not blamed on an earlier error that the worker has handled', async () => {
    const pool = open({ size: 1, resourceLimits });
    expect(await pool.run({ do: 'surviveUncaught' })).toBe('survived');
    await expect(pool.run({ do: 'outOfMemory' }, { maxCrashes: 1 })).rejects.toMatchObject({
      reason: 'ran out of memory',
      cause: { code: 'ERR_WORKER_OUT_OF_MEMORY' },
    });
    await closed(pool);
  });

  it('reruns the task in another worker without affecting other tasks', async () => {
    const turns = [{ do: 'outOfMemory' }, { do: 'echo', value: 'done again' }];
    const pool = open({ size: 1, resourceLimits });
    const outcomes = await all(outcomesOn(pool, [...echoes(30), { do: 'inTurn', turns }, ...echoes(30)]));
    expect(outcomes).toHaveLength(61);
    expect(outcomes.filter(({ attempts }) => attempts > 1)).toMatchObject([{ value: 'done again', attempts: 2 }]);
    expect(await closed(pool)).toMatchObject({ done: 61, retried: 1, lostWorkers: 1 });
  });

  it('counts only memory that is in use, not garbage', async () => {
    const pool = open({ size: 1, resourceLimits });
    expect(await pool.run({ do: 'litter', ms: 400 })).toBe('done');
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
  });

  it('applies the other resource limits to every thread', async () => {
    const pool = open({ size: 1, resourceLimits: { ...resourceLimits, stackSizeMb: 2 } });
    expect(await pool.run({ do: 'limits' })).toMatchObject({ stackSizeMb: 2 });
    await closed(pool);
  });
});

it.each([
  [undefined, 1],
  [3, 3],
])('a call or stream with maxCrashes: %s, in a pool with 1, has %i attempts', async (maxCrashes, attempts) => {
  const pool = createPool(anyWorker, { size: 1, isolation: isolation(), maxCrashes: 1 });
  const task = { do: 'exit', code: 3 };
  const error = { name: 'WorkerLostError', attempts };
  await expect(pool.run(task, { maxCrashes })).rejects.toMatchObject(error);
  expect(await all(outcomesOn(pool, [task], { maxCrashes }))).toMatchObject([{ error }]);
  await pool.close();
});
