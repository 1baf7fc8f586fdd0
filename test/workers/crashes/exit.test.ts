import { Worker } from 'node:worker_threads';
import { createPool, type Outcome, TaskError, WorkerLostError } from 'rearguard';
import { lastValueFrom, tap } from 'rxjs';
import { expect, it } from 'vitest';
import { gate } from '../../support/gate.js';
import { describeOnThreads } from '../../support/isolation.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, anyWorker, closed, echoes, open, runPool, type TestTask, until } from '../../support/pools.js';
import { outcomesOn } from '../../support/solve-on.js';
import { useBatchesOf } from '../../support/stream-tuning.js';

expectNothingLeftBehind();

const otherTasks = echoes(60);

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

describeOnThreads(() => {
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
