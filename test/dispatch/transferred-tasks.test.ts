import { TaskError, WorkerLostError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { echoes, open, runPool } from '../support/pools.js';
import { useBatchesOf } from '../support/stream-tuning.js';

expectNothingLeftBehind();

/** Smaller buffers are copied. */
const LARGE = 2 ** 17;

async function failsFirst(first: object, size: number) {
  const bytes = new Uint8Array(size);
  const task = { do: 'inTurn', turns: [first, { do: 'echo', value: 1 }], bytes };
  const run = await runPool([task], { size: 1, transferList: () => [bytes.buffer], retry: 1 });
  return { ...run, left: bytes.length };
}

it.each([
  ['its worker crashed', { do: 'uncaught', message: 'broken' }, WorkerLostError],
  ['it failed', { do: 'throw', message: 'broken' }, TaskError],
])('a transferred task fails with its own error when %s, and a small one runs again', async (_, first, Class) => {
  const { failure, status } = await failsFirst(first, LARGE);
  expect(failure?.error).toBeInstanceOf(Class);
  expect(failure?.error).toMatchObject({ cause: { message: 'broken' } });
  expect(status).toMatchObject({ failed: 1, retried: 0 });
  expect(await failsFirst(first, LARGE - 1)).toMatchObject({ results: [1], left: LARGE - 1 });
});

it('rejects a run() whose task was already transferred', async () => {
  await using pool = open({ size: 1 });
  const bytes = new Uint8Array(LARGE);
  const task = { do: 'byteLength', buffer: bytes.buffer, bytes };
  expect(await pool.run(task, { transferList: [bytes.buffer] })).toBe(LARGE);
  await expect(pool.run(task, { transferList: [bytes.buffer] })).rejects.toBeInstanceOf(TaskError);
  expect(await pool.run({ do: 'echo', value: 'after' })).toBe('after');
});

it('fails tasks whose buffer was transferred with an earlier task', async () => {
  useBatchesOf(11);
  const shared = new ArrayBuffer(LARGE);
  const bytes = new Uint8Array(shared);
  const letters: { index: number }[] = [];
  const tasks = [...echoes(4), ...[1, 2, 3].map((value) => ({ do: 'echo', value, bytes })), ...echoes(4)];
  const { results, status } = await runPool(tasks, {
    size: 1,
    transferList: (task) => ('bytes' in task ? [shared] : []),
    deadLetters: { next: (letter) => letters.push(letter) },
  });
  expect(results).toEqual([0, 1, 2, 3, 1, 0, 1, 2, 3]);
  expect(letters).toMatchObject([
    { index: 5, error: { name: 'TaskError' } },
    { index: 6, error: { name: 'TaskError' } },
  ]);
  expect(status).toMatchObject({ done: 9, failed: 2, lostWorkers: 0 });
});

it('fails a task whose result was already transferred', async () => {
  await using pool = open({ size: 1 });
  expect(await pool.run({ do: 'sameBytes' })).toHaveLength(LARGE);
  await expect(pool.run({ do: 'sameBytes' })).rejects.toMatchObject({
    name: 'TaskError',
    cause: { name: 'DataCloneError' },
  });
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
});

it.each([
  [() => JSON.parse('{'), 'SyntaxError'],
  [() => new ArrayBuffer(1), 'OptionError'],
])('a transferList that throws or returns no list ends the stream, as a key does (%#)', async (transferList, name) => {
  const { failure } = await runPool(echoes(1), { transferList: transferList as never });
  expect(failure?.error).toMatchObject({ name });
});

it('fails a task whose transfer list has a non-transferable value', async () => {
  await using pool = open({ size: 1 });
  await expect(pool.run({ do: 'echo', value: 1 }, { transferList: [{}] })).rejects.toBeInstanceOf(TaskError);
  expect(await pool.run({ do: 'echo', value: 'after' })).toBe('after');
});
