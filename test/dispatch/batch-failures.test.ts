import { join } from 'node:path';
import { createPool, type Pool, type SolveOptions, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { folder } from '../support/journaled.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, report } from '../support/pools.js';
import { iterateOn, outcomesOn, solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

expectNothingLeftBehind();

type Options = SolveOptions<number, number>;
type Consume = (pool: Pool<number, number>, options: Options, got: (value: unknown) => void) => Promise<unknown>;

const BAD = 25;
const ERROR = `task ${BAD} failed: Error: bad`;
const NO = new Error('no');
const tasks = Array.from({ length: 40 }, (_, at) => at);
const before = tasks.slice(0, BAD);

const worker = inlineWorker((task: number) => {
  if (task === BAD) throw new Error('bad');
  return task;
});
const throwNo = (): never => {
  throw NO;
};
const nextTurn = (value: number): Promise<number> => new Promise((resolve) => setImmediate(resolve, value));

function open(solver: unknown = worker, options: object = {}, batchSize = 40): Pool<number, number> {
  useBatchesOf(batchSize);
  const pool = createPool<number, number>(solver as typeof worker, { size: 1, ...options });
  onTestFinished(() => pool.close());
  return pool;
}

const subscribe: Consume = (pool, options, got) => solveOn(pool, tasks, options).forEach(got);
const ways: Record<string, Consume> = {
  subscribe,
  async iterate(pool, options, got) {
    for await (const value of iterateOn(pool, tasks, options)) got(value);
  },
};

/** Returns the results, followed by the message of the error. */
async function seen(consume: Consume, pool: Pool<number, number>, options: Options): Promise<unknown[]> {
  const log: unknown[] = [];
  await consume(pool, options, (value) => log.push(value)).catch((error) => log.push(error.message));
  return log;
}

describe.each(Object.entries(ways))('%s', (_, consume) => {
  it.each<[string, Options]>([
    ['with default options', {}],
    ['in order', { ordered: true }],
    ['processed synchronously', { processResult: (value) => value }],
    ['processed asynchronously', { processResult: nextTurn }],
    ['processed concurrently and in order', { processResult: nextTurn, processConcurrency: 4, ordered: true }],
  ])('emits the results before a failed task, %s, and none after it', async (_, options) => {
    for (const batchSize of [1, 8, 40])
      expect(await seen(consume, open(worker, {}, batchSize), options)).toEqual([...before, ERROR]);
  });
});

it('a workerPool processes the results before a failed task', async () => {
  const { results, failure } = await report(workerPool({ scheduler: tasks, worker, size: 1, processResult: nextTurn }));
  expect([results, failure?.error]).toMatchObject([before, { message: ERROR }]);
});

it('an ordered stream with toArray processes the results before a failed task', async () => {
  const log: number[] = [];
  const processResult = async (value: number) => log.push(await nextTurn(value));
  await expect(solveAll(open(), tasks, { processResult })).rejects.toThrow(ERROR);
  expect(log).toEqual(before);
});

it('dead letters, outcomes and calls keep their place among the results', async () => {
  const log: number[] = [];
  const deadLetters = { next: ({ task }: { task: number }) => log.push(task) };
  await subscribe(open(), { deadLetters }, (value) => log.push(value as number));
  expect(log.splice(0)).toEqual(tasks);
  expect((await all(outcomesOn(open(), tasks))).map(({ task }) => task)).toEqual(tasks);
  const pool = open();
  await Promise.allSettled(tasks.map((task) => pool.run(task).finally(() => log.push(task))));
  expect(log).toEqual(tasks);
});

it.each<[string, Options]>([
  ['deadLetters', { deadLetters: { next: throwNo } }],
  ['a retry policy', { retry: { count: 1, shouldRetry: throwNo } }],
])('the error of %s comes after the results before its task', async (_, options) => {
  expect(await seen(subscribe, open(), { ...options, processResult: nextTurn })).toEqual([...before, 'no']);
});

it('an error of processResult for an earlier result replaces the failure', async () => {
  const processResult = (value: number) => nextTurn(value).then(value === 2 ? throwNo : undefined);
  expect(await seen(subscribe, open(), { processResult })).toEqual([0, 1, 'no']);
});

it('a failure waits no longer than stopTimeout for processResult', async () => {
  const processResult = (value: number) => (value === 2 ? new Promise<number>(() => undefined) : value);
  expect(await seen(subscribe, open(worker, { stopTimeout: 200 }), { processResult })).toEqual([0, 1, ERROR]);
});

it.each<[number | 'always', Options]>([
  [1000, {}],
  [1000, { processResult: nextTurn }],
  ['always', {}],
  ['always', { processResult: nextTurn, ordered: true }],
])(
  'a journal (syncInterval %s, %o) delivers the results before a failure, and the rest on resume',
  async (syncInterval, rest) => {
    const options = { ...rest, journal: fileJournal(join(folder(), 'job.journal'), { id: String, syncInterval }) };
    expect(await seen(subscribe, open(), options)).toEqual([...before, ERROR]);
    const again = await seen(subscribe, open(inlineWorker((task: number) => task)), options);
    expect(new Set(again)).toEqual(new Set(tasks.slice(BAD)));
  },
);
