import { type DeadLetter, OptionError, TaskError, WorkerLostError } from 'rearguard';
import { expect, it } from 'vitest';
import { openInline, runInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, open, runPool, type TestTask } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

const throws = { do: 'throw', message: 'not yet', code: 'E_AGAIN' };
const exits = { do: 'exit', code: 3 };
const inTurn = (...turns: TestTask[]): TestTask => ({ do: 'inTurn', turns });

it('retries a task retry.count times while other tasks run', async () => {
  const pool = openInline({ size: 1 });
  const tasks = [...echoes(20), inTurn(throws, throws, { do: 'context' }), ...echoes(20)];
  const outcomes = await all(outcomesOn(pool, tasks, { retry: 2 }));
  expect(outcomes).toHaveLength(41);
  expect(outcomes.filter(({ attempts }) => attempts > 1)).toMatchObject([
    { index: 20, status: 'done', attempts: 3, value: { attempt: 3 } },
  ]);
  expect(await closed(pool)).toMatchObject({ pulled: 41, done: 41, failed: 0, retried: 2, lostWorkers: 0 });
});

it('fails a task when its attempts are used up, with every one of them in the history', async () => {
  const letters: DeadLetter<TestTask>[] = [];
  const { results, status } = await runInline([throws, ...echoes(20)], {
    retry: { count: 2, delay: 5 },
    deadLetters: { next: (letter) => letters.push(letter) },
  });
  expect(results).toHaveLength(20);
  expect(status).toMatchObject({ done: 20, failed: 1, retried: 2 });
  expect(letters).toMatchObject([{ task: throws, index: 0, attempts: 3, error: { name: 'TaskError', attempts: 3 } }]);
  const { history = [], error } = letters[0] ?? {};
  expect(history.map(({ attempt }) => attempt)).toEqual([1, 2, 3]);
  expect(history.at(-1)?.error).toBe(error);
  for (const failure of history) {
    expect(failure.error).toBeInstanceOf(TaskError);
    expect(failure.error.cause).toMatchObject({ code: 'E_AGAIN' });
    expect([1, 2]).toContain(failure.workerId);
    expect(failure.runTime).toBeGreaterThanOrEqual(0);
  }
});

it('calls delay with the error and the retry count', async () => {
  const asked: [number, unknown][] = [];
  const delay = (error: unknown, attempt: number) => asked.push([attempt, error]);
  const { results } = await runInline([inTurn(throws, throws, { do: 'echo', value: 'at last' })], {
    retry: { count: 4, delay },
  });
  expect(results).toEqual(['at last']);
  expect(asked).toMatchObject([
    [1, { name: 'TypeError', message: 'not yet', code: 'E_AGAIN' }],
    [2, { name: 'TypeError', message: 'not yet', code: 'E_AGAIN' }],
  ]);
});

it('calls shouldRetry to decide whether to retry', async () => {
  const final = { do: 'throw', message: 'never', code: 'E_FINAL' };
  const asked: unknown[] = [];
  const shouldRetry = (error: unknown, task: TestTask): boolean => {
    asked.push(task);
    return (error as { code?: string }).code === 'E_AGAIN';
  };
  const task = inTurn(throws, final, { do: 'echo', value: 'not reached' });
  const { failure, status } = await runInline([task], { retry: { count: 4, shouldRetry } });
  expect(failure?.error).toMatchObject({ name: 'TaskError', attempts: 2, cause: { code: 'E_FINAL' } });
  expect(asked).toEqual([task, task]);
  expect(status).toMatchObject({ failed: 1, retried: 1 });
});

it('counts crashes and errors separately', async () => {
  const pool = open({ size: 1 });
  const task = inTurn(throws, exits, throws, exits, { do: 'echo', value: 'after four' });
  const options = { retry: 2, maxCrashes: 3 };
  expect(await all(outcomesOn(pool, [task], options))).toMatchObject([
    { status: 'done', value: 'after four', attempts: 5 },
  ]);
  expect(await closed(pool)).toMatchObject({ done: 1, retried: 4, lostWorkers: 2 });
});

it('records crashes and errors in one history', async () => {
  const letters: DeadLetter<TestTask>[] = [];
  const { status } = await runPool([inTurn(throws, exits, throws)], {
    size: 1,
    retry: 1,
    deadLetters: { next: (letter) => letters.push(letter) },
  });
  expect(letters[0]?.history).toMatchObject([
    { attempt: 1, workerId: 1, error: { name: 'TaskError' } },
    { attempt: 2, workerId: 1, error: { name: 'WorkerLostError', exitCode: 3 } },
    { attempt: 3, workerId: 2, error: { name: 'TaskError' } },
  ]);
  expect(letters[0]?.history[1]?.error).toBeInstanceOf(WorkerLostError);
  expect(status).toMatchObject({ failed: 1, retried: 2, lostWorkers: 1 });
});

it('without a retry policy, reruns a task after a crash but not after an error', async () => {
  const { failure, status } = await runPool([inTurn(exits, throws, { do: 'echo', value: 'not reached' })]);
  expect(failure?.error).toMatchObject({ name: 'TaskError', attempts: 2 });
  expect(status).toMatchObject({ failed: 1, retried: 1, lostWorkers: 1 });
});

const broken = new Error('broken rule');
const breaks = (): never => {
  throw broken;
};

it('ends the run with what shouldRetry throws', async () => {
  const retry = { count: 2, shouldRetry: breaks };
  const { failure } = await runInline([throws, ...echoes(20)], { retry, deadLetters: { next: () => undefined } });
  expect(failure?.error).toBe(broken);
});

it.each([Number.NaN, -1, Number.POSITIVE_INFINITY, '10', undefined])(
  'ends the run when delay returns %s',
  async (ms) => {
    const { failure } = await runInline([throws], { retry: { count: 2, delay: () => ms as number } });
    expect(failure?.error).toBeInstanceOf(OptionError);
    expect(failure?.error).toMatchObject({ option: 'retry.delay' });
  },
);

it('fails only its own stream if the retry policy throws', async () => {
  const pool = openInline({ size: 1 });
  const other = all(solveOn(pool, echoes(200)));
  await expect(all(solveOn(pool, [throws], { retry: { count: 1, shouldRetry: breaks } }))).rejects.toBe(broken);
  expect(await other).toHaveLength(200);
  await closed(pool);
});

it('retries a single task according to its own policy', async () => {
  const pool = openInline({ size: 1 });
  const task = inTurn(throws, throws, { do: 'context' });
  await expect(pool.run(task, { retry: { count: 2, delay: 5 } })).resolves.toMatchObject({ attempt: 3 });
  await expect(pool.run(throws, { retry: 1 })).rejects.toMatchObject({ name: 'TaskError', attempts: 2 });
  await expect(pool.run(throws)).rejects.toMatchObject({ name: 'TaskError', attempts: 1 });
  expect(await closed(pool)).toMatchObject({ pulled: 3, done: 1, failed: 2, retried: 3 });
});

it('rejects a single task with the error that its retry policy throws', async () => {
  const pool = openInline({ size: 1 });
  const broken = new RangeError('no rule');
  const retry = {
    count: 1,
    shouldRetry: () => {
      throw broken;
    },
  };
  await expect(pool.run(throws, { retry })).rejects.toBe(broken);
  await expect(pool.run(throws, { retry: { count: 1, delay: () => -1 } })).rejects.toBeInstanceOf(OptionError);
  expect(await closed(pool)).toMatchObject({ failed: 2 });
});
