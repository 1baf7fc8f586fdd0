import { TaskError } from 'rearguard';
import { expect, it } from 'vitest';
import { describeOnThreads } from '../../support/isolation.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, echoes, open, runPool } from '../../support/pools.js';
import { outcomesOn } from '../../support/solve-on.js';
import { useBatchesOf } from '../../support/stream-tuning.js';

expectNothingLeftBehind();

const otherTasks = echoes(60);

it.each([
  ['task', { do: 'echo', value: () => 'a function' }, 'task.value is a function'],
  ['result', { do: 'uncloneable' }, 'result is a function'],
])('fails only the task whose %s cannot be cloned', async (_, task, why) => {
  useBatchesOf(16);
  const letters: { error: Error; task: unknown }[] = [];
  const { results, failure } = await runPool([...otherTasks, task, ...otherTasks], {
    size: 1,
    deadLetters: { next: (letter) => letters.push(letter) },
  });
  expect(failure).toBeUndefined();
  expect(results).toHaveLength(120);
  expect(letters).toHaveLength(1);
  expect(letters[0]?.error).toBeInstanceOf(TaskError);
  expect(letters[0]?.error.message).toContain(`task 60 failed: DataCloneError: ${why}`);
  expect(letters[0]?.error.cause).toMatchObject({ name: 'DataCloneError' });
  expect(letters[0]?.task).toBe(task);
});

it('accepts every value that can be cloned in some form', async () => {
  const tasks = [{ do: 'emptied' }, { do: 'echo', value: [new AbortController().signal] }];
  const { results, failure } = await runPool(tasks, { size: 1 });
  expect(failure).toBeUndefined();
  expect(results).toEqual(expect.arrayContaining([{ rows: [{}, { signal: {} }] }, [{}]]));
});

it('forwards an error without its uncloneable property', async () => {
  const { failure, status } = await runPool([{ do: 'throwUncloneable', message: 'call me back' }, ...otherTasks], {
    size: 1,
  });
  const cause = (failure?.error as TaskError | undefined)?.cause;
  expect(cause).toBeInstanceOf(TypeError);
  expect(cause).toMatchObject({ message: 'call me back', code: 'E_BACK' });
  expect(cause).not.toHaveProperty('callback');
  expect(status.lostWorkers).toBe(0);
});

it('does not retry an uncloneable task, regardless of the retry option', async () => {
  const asked: unknown[] = [];
  const pool = open({ size: 1 });
  const tasks = [{ do: 'echo', value: Symbol('of nothing') }, ...otherTasks];
  const outcomes = await all(
    outcomesOn(pool, tasks, { retry: { count: 4, shouldRetry: (error) => asked.push(error) > 0 } }),
  );
  expect(outcomes.filter(({ status }) => status === 'failed')).toMatchObject([{ index: 0, attempts: 1 }]);
  expect(outcomes).toHaveLength(61);
  expect(asked).toEqual([]);
  expect(await closed(pool)).toMatchObject({ done: 60, failed: 1, retried: 0 });
});

it('fails a task whose child cannot be cloned, and no other', async () => {
  useBatchesOf(16);
  const letters: unknown[] = [];
  const parent = { do: 'uncloneableChild' };
  const { results, status } = await runPool([...otherTasks, parent, ...otherTasks], {
    size: 1,
    deadLetters: { next: (letter) => letters.push(letter) },
  });
  expect(results).toHaveLength(120);
  expect(letters).toMatchObject([{ task: parent, error: { cause: { name: 'DataCloneError' } } }]);
  expect(status).toMatchObject({ enqueued: 0, failed: 1, lostWorkers: 0 });
});

describeOnThreads(() => {
  it('retries a task with an uncloneable result if the retry option is set', async () => {
    const pool = open({ size: 1 });
    const turns = [{ do: 'uncloneable' }, { do: 'echo', value: 'better' }];
    const outcomes = await all(outcomesOn(pool, [{ do: 'inTurn', turns }], { retry: 1 }));
    expect(outcomes).toMatchObject([{ status: 'done', value: 'better', attempts: 2 }]);
    await closed(pool);
  });

  it('discards the child tasks of a task whose result cannot be cloned', async () => {
    const letters: unknown[] = [];
    const children = echoes(3);
    const { results, status } = await runPool([{ do: 'parentThen', children, next: { do: 'uncloneable' } }], {
      deadLetters: { next: (letter) => letters.push(letter) },
    });
    expect(results).toEqual([]);
    expect(letters).toHaveLength(1);
    expect(status).toMatchObject({ pulled: 1, enqueued: 0, failed: 1 });
  });
});
