import { createPool, type DeadLetter, type SolveOptions, solveWith, type WorkerSource, workerPool } from 'rearguard';
import { from, take, toArray } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import solver from '../fixtures/streaming.worker.mjs';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all } from '../support/pools.js';
import { iterateOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

expectNothingLeftBehind();

interface Way {
  readonly way: string;
  readonly [what: string]: unknown;
}

const worker: WorkerSource<Way, unknown> = new URL('../fixtures/streaming.worker.mjs', import.meta.url);
const open = (options = {}) => createPool(worker, { size: 2, ...options });
const inlineSolver = solver as unknown as typeof worker;
const openInline = (options = {}) => createPool(inlineSolver, { size: 2, ...options });
const numbers = (count: number): number[] => [...Array(count).keys()];
const WAYS = ['numbers', 'later', 'observable', 'nested'];
/** Tasks with 0 to 40 results each, produced in every way. */
const mixed = numbers(20).map((n): Way => ({ way: WAYS[n % 4] as string, count: (n * 7) % 41 }));
const inOrder = mixed.flatMap(({ count }) => numbers(count as number));

let pool: ReturnType<typeof open>;
afterEach(() => pool?.close());

describe('ordered streaming results are grouped by task', () => {
  it.each<[string, SolveOptions<Way, unknown>, object, number?]>([
    ['the buffer is as small as possible', {}, { queueCapacity: 1 }],
    ['workers run two tasks', {}, { queueCapacity: 2, concurrencyPerWorker: 2 }],
    ['the first tasks could fill the whole buffer', {}, { queueCapacity: 20, concurrencyPerWorker: 3 }],
    ['the buffer is large', {}, {}],
    ['tasks have keys', { key: ({ way }: Way) => way }, { queueCapacity: 5, concurrencyPerWorker: 2 }],
    ['batches are long', {}, { queueCapacity: 36 }, 10],
  ])('where %s', async (_, options, poolOptions, batchSize) => {
    if (batchSize) useBatchesOf(batchSize);
    pool = open(poolOptions);
    expect(await all(solveOn(pool, mixed, { ordered: true, ...options }))).toEqual(inOrder);
  });

  it('in every operator and consumer', async () => {
    pool = openInline({ concurrencyPerWorker: 2, queueCapacity: 16 });
    const options = { ordered: true } as const;
    expect(await all(from(mixed).pipe(solveWith(pool, options)))).toEqual(inOrder);
    expect(
      await all(workerPool({ scheduler: mixed, worker: inlineSolver, size: 2, queueCapacity: 16, ...options })),
    ).toEqual(inOrder);
    const iterated: unknown[] = [];
    for await (const result of iterateOn(pool, mixed, options)) iterated.push(result);
    expect(iterated).toEqual(inOrder);
    const streamed: unknown[] = [];
    for await (const result of ReadableStream.from(solveOn(pool, mixed, options))) streamed.push(result);
    expect(streamed).toEqual(inOrder);
    const processResult = async (result: unknown, { way }: Way): Promise<string> => `${way} ${result}`;
    const processed = await all(solveOn(pool, mixed, { ...options, processResult, processConcurrency: 3 }));
    expect(processed).toEqual(mixed.flatMap(({ way, count }) => numbers(count as number).map((n) => `${way} ${n}`)));
  });

  it('with tasks of one result among them, and children last', async () => {
    pool = openInline({ size: 4, queueCapacity: 1 });
    const tasks = [
      { way: 'family', children: [{ way: 'numbers', count: 2 }] },
      { way: 'one', value: 'single' },
      { way: 'later', count: 0 },
      { way: 'later', count: 3 },
    ];
    const results = await all(solveOn(pool, tasks, { ordered: true }));
    expect(results).toEqual(['parent', 'single', 0, 1, 2, 0, 1]);
  });
});

it('a task whose worker crashed runs again and keeps its position', async () => {
  pool = open({ size: 2 });
  const log = new Int32Array(new SharedArrayBuffer(12));
  const tasks = [
    { way: 'slow', count: 6, ms: 50 },
    { way: 'crash', count: 5, after: 2, log },
  ];
  const results = await all(solveOn(pool, tasks, { ordered: true }));
  expect(results).toEqual([0, 1, 2, 3, 4, 5, 0, 1, 2, 3, 4]);
  expect(Atomics.load(log, 2)).toBe(2);
});

it('with maxCrashes: 1, a crashed task is dead-lettered and its earlier results keep their position', async () => {
  pool = open({ size: 2 });
  const letters: DeadLetter<Way>[] = [];
  const log = new Int32Array(new SharedArrayBuffer(12));
  const tasks = [
    { way: 'slow', count: 3, ms: 50 },
    { way: 'crash', count: 5, after: 2, log },
    { way: 'numbers', count: 2 },
  ];
  const deadLetters = { next: (letter: DeadLetter<Way>) => letters.push(letter) };
  const results = await all(solveOn(pool, tasks, { ordered: true, maxCrashes: 1, deadLetters }));
  expect(results).toEqual([0, 1, 2, 0, 1, 0, 1]);
  expect(letters.map(({ index }) => index)).toEqual([1]);
});

describe('the first task has to run again while a later one holds the only worker', () => {
  const retry = { count: 1, delay: 200 };

  it.each<[string, string, object, number?]>([
    ['a retry', 'throws', {}],
    ['a retry, in a batch', 'throws', {}, 4],
    ['a retry, on a worker that is being recycled', 'throws', { recycle: { maxTasks: 2 } }],
    ['a crash', 'crash', { concurrencyPerWorker: 2 }],
  ])('memory stays bounded after %s', async (_, way, options, batchSize) => {
    if (batchSize) useBatchesOf(batchSize);
    pool = open({ size: 1, queueCapacity: 7, ...options });
    const log = new Int32Array(new SharedArrayBuffer(12));
    const tasks = [
      { way, count: 3, after: 0, log },
      { way: 'numbers', log },
    ];
    const results$ = solveOn(pool, tasks, { ordered: true, retry });
    expect(await all(results$.pipe(take(5)))).toEqual([0, 1, 2, 0, 1]);
    expect(Atomics.load(log, 0)).toBeLessThan(50);
  });

  it('the later task runs once', async () => {
    pool = openInline({ size: 1, queueCapacity: 7 });
    const log = new Int32Array(new SharedArrayBuffer(12));
    const tasks = [
      { way: 'throws', count: 3, after: 0 },
      { way: 'numbers', count: 1_000, log },
    ];
    const results = await all(solveOn(pool, tasks, { ordered: true, retry }));
    expect(results).toEqual([...numbers(3), ...numbers(1_000)]);
    expect(Atomics.load(log, 1)).toBe(1);
  });
});

it('unsubscribing leaks nothing', async () => {
  pool = open({ concurrencyPerWorker: 2, queueCapacity: 1 });
  const endless = numbers(8).map((): Way => ({ way: 'numbers' }));
  const results = await all(solveOn(pool, endless, { ordered: true }).pipe(take(50), toArray()));
  expect(results).toEqual([numbers(50)]);
});
