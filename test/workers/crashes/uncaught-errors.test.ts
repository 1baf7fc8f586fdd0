import { WorkerLostError } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { describeOnThreads } from '../../support/isolation.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, echoes, open, runPool } from '../../support/pools.js';
import { outcomesOn } from '../../support/solve-on.js';
import { useBatchesOf } from '../../support/stream-tuning.js';

expectNothingLeftBehind();

const otherTasks = echoes(60);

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
  await expect(pool.run({ do: 'recurse' })).rejects.toMatchObject({ name: 'TaskError', cause: { name: 'RangeError' } });
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
  expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
});

describeOnThreads(() => {
  it.each(['uncaught', 'unhandled'])('reruns only the task that left an error %s', async (action) => {
    const turns = [
      { do: action, message: 'once' },
      { do: 'echo', value: 'done again' },
    ];
    const pool = open({ size: 1 });
    const outcomes = await all(outcomesOn(pool, [...otherTasks, { do: 'inTurn', turns }, ...otherTasks]));
    expect(outcomes).toHaveLength(121);
    expect(outcomes.filter(({ attempts }) => attempts > 1)).toMatchObject([{ value: 'done again', attempts: 2 }]);
    expect(await closed(pool)).toMatchObject({ done: 121, retried: 1, lostWorkers: 1 });
  });
});
