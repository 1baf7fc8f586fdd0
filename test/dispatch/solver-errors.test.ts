import { TaskError } from 'rearguard';
import { expect, it } from 'vitest';
import { runInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, open, runPool } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

it('ends with a TaskError that keeps class, message, code, own properties and stack of the original', async () => {
  const task = { do: 'throw', message: 'not a number', code: 'E_NAN' };
  const { failure, status } = await runPool([task]);
  const error = failure?.error as TaskError;
  expect(error).toBeInstanceOf(TaskError);
  expect(error).toMatchObject({
    name: 'TaskError',
    task,
    attempts: 1,
    message: 'task 0 failed: TypeError: not a number',
  });
  expect(error.cause).toBeInstanceOf(TypeError);
  expect(error.cause).toMatchObject({ message: 'not a number', code: 'E_NAN', detail: { at: 7 } });
  expect((error.cause as Error).stack).toContain('any.worker.mjs');
  expect(status).toMatchObject({ failed: 1, lostWorkers: 0 });
});

it('ends with a TaskError when the solver rejects', async () => {
  const { failure } = await runInline([{ do: 'reject', message: 'too far' }]);
  expect((failure?.error as TaskError | undefined)?.cause).toBeInstanceOf(RangeError);
});

it('treats any thrown value as a failure, including falsy ones', async () => {
  const pool = open({ size: 1 });
  for (const value of [undefined, null, 0, '', false, 'a string', { some: 'object' }]) {
    const error = await all(solveOn(pool, [{ do: 'throwValue', value }])).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(TaskError);
    expect((error as TaskError).cause).toEqual(value);
  }
  await closed(pool);
});

it('continues after failed tasks with deadLetters', async () => {
  const letters: unknown[] = [];
  const tasks = Array.from({ length: 40 }, (_, value) =>
    value % 4 === 0 ? { do: 'throw', message: `no ${value}` } : { do: 'echo', value },
  );
  const { results, failure, status } = await runInline(tasks, {
    deadLetters: { next: (letter) => letters.push(letter) },
  });
  expect(failure).toBeUndefined();
  expect(results).toHaveLength(30);
  expect(letters).toHaveLength(10);
  expect(letters[0]).toMatchObject({ error: { name: 'TaskError' }, attempts: 1, history: [{ attempt: 1 }] });
  expect(status).toMatchObject({ pulled: 40, done: 30, failed: 10 });
});

it('preserves as much as possible of a frozen error', async () => {
  const { failure } = await runPool([{ do: 'throwFrozen', message: 'cold' }]);
  expect(failure?.error).toMatchObject({ name: 'TaskError', message: 'task 0 failed: SyntaxError: cold' });
  expect((failure?.error as TaskError | undefined)?.cause).toBeInstanceOf(SyntaxError);
});

it.each([
  ['whose every getter throws', 'throwHostile'],
  ['that is a revoked proxy', 'throwRevoked'],
  ['that is a function', 'throwFunction'],
])('fails only the task, not the worker or the pool, for a thrown value %s', async (_, action) => {
  const pool = open({ size: 1 });
  const error = await pool.run({ do: action }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(TaskError);
  expect((error as TaskError).cause).toBeInstanceOf(Error);
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
  expect(await closed(pool)).toMatchObject({ done: 1, failed: 1, lostWorkers: 0 });
});

it('treats an unsolicited AbortError as an ordinary failure', async () => {
  const { failure, status } = await runInline([{ do: 'throwAborted' }]);
  expect(failure?.error).toMatchObject({ name: 'TaskError', cause: { name: 'AbortError', message: 'not now' } });
  expect(status).toMatchObject({ failed: 1, cancelled: 0 });
});
