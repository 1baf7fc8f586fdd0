import { createPool, type DeadLetter, type SolveOptions, solveWith, type WorkerSource, workerPool } from 'rearguard';
import { from, take, toArray } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import type { Rerun } from '../../src/base/types/pool-options.js';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { all } from '../support/pools.js';
import { iterateOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

interface Way {
  readonly way: string;
  readonly [what: string]: unknown;
}

const worker: WorkerSource<Way, unknown> = new URL('../fixtures/several.worker.mjs', import.meta.url);
const open = (options = {}) => createPool(worker, { size: 4, ...options });
const numbers = (count: number): number[] => [...Array(count).keys()];
const WAYS = ['numbers', 'later', 'observable', 'nested'];
/** Tasks with 0 to 40 results each, produced in every way. */
const mixed = numbers(60).map((n): Way => ({ way: WAYS[n % 4] as string, count: (n * 7) % 41 }));
const inOrder = mixed.flatMap(({ count }) => numbers(count as number));

let pool: ReturnType<typeof open>;
afterEach(() => pool?.close());

describe('all results of a task, then those of the next', () => {
  it.each([
    ['one result has room', { resultCapacity: 1 }, {}],
    ['two have room', { resultCapacity: 2 }, { concurrencyPerWorker: 2 }],
    ['the first tasks could fill all the room there is', { resultCapacity: 20 }, { concurrencyPerWorker: 3 }],
    ['there is room for many', {}, {}],
    ['tasks have keys', { resultCapacity: 5, key: ({ way }: Way) => way }, { concurrencyPerWorker: 2 }],
    ['batches are long', { resultCapacity: 40 }, { batch: 10 }],
  ])('where %s', async (_, options: SolveOptions<Way, unknown>, crew) => {
    pool = open(crew);
    expect(await all(solveOn(pool, mixed, { ordered: true, ...options }))).toEqual(inOrder);
  });

  it('in every operator and consumer', async () => {
    pool = open({ concurrencyPerWorker: 2 });
    const options = { ordered: true, resultCapacity: 7 } as const;
    expect(await all(from(mixed).pipe(solveWith(pool, options)))).toEqual(inOrder);
    expect(await all(workerPool({ scheduler: mixed, worker, size: 2, ...options }))).toEqual(inOrder);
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
    pool = open();
    const tasks = [
      { way: 'family', children: [{ way: 'numbers', count: 2 }] },
      { way: 'one', value: 'single' },
      { way: 'later', count: 0 },
      { way: 'later', count: 3 },
    ];
    const results = await all(solveOn(pool, tasks, { ordered: true, resultCapacity: 3 }));
    expect(results).toEqual(['parent', 'single', 0, 1, 2, 0, 1]);
  });
});

it.each<[Rerun, unknown[]]>([
  ['skip', [0, 1, 2, 3, 4, 5, 0, 1, 2, 3, 4]],
  ['repeat', [0, 1, 2, 3, 4, 5, 0, 1, 0, 1, 2, 3, 4]],
])('with rerun: %s a task whose worker was lost is run again in its turn', async (rerun, expected) => {
  pool = open({ size: 2 });
  const log = new Int32Array(new SharedArrayBuffer(12));
  const tasks = [
    { way: 'slow', count: 6, ms: 50 },
    { way: 'crash', count: 5, after: 2, log },
  ];
  const results = await all(solveOn(pool, tasks, { ordered: true, rerun }));
  expect(results).toEqual(expected);
  expect(Atomics.load(log, 2)).toBe(2);
});

it('with rerun: fail such a task is a dead letter, and what it gave before has its turn', async () => {
  pool = open({ size: 2 });
  const letters: DeadLetter<Way>[] = [];
  const log = new Int32Array(new SharedArrayBuffer(12));
  const tasks = [
    { way: 'slow', count: 3, ms: 50 },
    { way: 'crash', count: 5, after: 2, log },
    { way: 'numbers', count: 2 },
  ];
  const deadLetters = { next: (letter: DeadLetter<Way>) => letters.push(letter) };
  const results = await all(solveOn(pool, tasks, { ordered: true, rerun: 'fail', deadLetters }));
  expect(results).toEqual([0, 1, 2, 0, 1, 0, 1]);
  expect(letters.map(({ index }) => index)).toEqual([1]);
});

describe('the first task has to run again while a later one holds the only worker', () => {
  const retry = { count: 1, delay: 200 };

  it.each([
    ['a retry', 'throws', {}],
    ['a retry, in a batch', 'throws', { batch: 4 }],
    ['a retry, on a worker that is being recycled', 'throws', { recycle: { maxTasks: 2 } }],
    ['a crash', 'crash', { concurrencyPerWorker: 2 }],
  ])('memory stays bounded after %s', async (_, way, options) => {
    pool = open({ size: 1, ...options });
    const log = new Int32Array(new SharedArrayBuffer(12));
    const tasks = [
      { way, count: 3, after: 0, log },
      { way: 'numbers', log },
    ];
    const results$ = solveOn(pool, tasks, { ordered: true, resultCapacity: 8, retry });
    expect(await all(results$.pipe(take(5)))).toEqual([0, 1, 2, 0, 1]);
    expect(Atomics.load(log, 0)).toBeLessThan(50);
  });

  it.each([0, 1])('the later task runs once with %d spare workers', async (spareWorkers) => {
    pool = open({ size: 1, spareWorkers });
    const log = new Int32Array(new SharedArrayBuffer(12));
    const tasks = [
      { way: 'throws', count: 3, after: 0 },
      { way: 'numbers', count: 1_000, log },
    ];
    const results = await all(solveOn(pool, tasks, { ordered: true, resultCapacity: 8, retry }));
    expect(results).toEqual([...numbers(3), ...numbers(1_000)]);
    expect(Atomics.load(log, 1)).toBe(1);
  });
});

it('a consumer that leaves leaves nothing behind', async () => {
  pool = open({ concurrencyPerWorker: 2 });
  const endless = numbers(8).map((): Way => ({ way: 'numbers' }));
  const results = await all(solveOn(pool, endless, { ordered: true, resultCapacity: 4 }).pipe(take(50), toArray()));
  expect(results).toEqual([numbers(50)]);
});
