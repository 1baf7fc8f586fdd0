import { createPool, type SolveOptions, TaskError, type WorkerSource, workerPool } from 'rearguard';
import { Subject, take, toArray } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, latest } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { waitUntil } from '../support/wait-for.js';

expectNothingLeftBehind();

interface Way {
  readonly way: string;
  readonly [what: string]: unknown;
}

const worker: WorkerSource<Way, unknown> = new URL('../fixtures/streaming.worker.mjs', import.meta.url);
const open = (options = {}) => createPool(worker, { size: 1, ...options });
const numbers = (count: number): number[] => [...Array(count).keys()];
const newLog = (): Int32Array<SharedArrayBuffer> => new Int32Array(new SharedArrayBuffer(12));
const sorted = (values: unknown[]): number[] => (values as number[]).sort((a, b) => a - b);

let pool: ReturnType<typeof open>;
afterEach(() => pool?.close());

it('a task delivers any number of results in order, and counts as one task', async () => {
  pool = open();
  let tasks = 0;
  for (const way of ['numbers', 'later', 'observable', 'nested']) {
    for (const count of [0, 1, 16, 17, 1_000]) {
      expect(await all(solveOn(pool, [{ way, count }])), way).toEqual(numbers(count));
      expect(latest(pool.status$).done, way).toBe(++tasks);
    }
  }
});

it('delivers the results of each of many tasks', async () => {
  pool = open({ size: 2, concurrencyPerWorker: 2 });
  const tasks = numbers(300).map(
    (n): Way => ({ way: ['numbers', 'later', 'observable'][n % 3] as string, count: n % 7 }),
  );
  const results = await all(solveOn(pool, tasks));
  expect(sorted(results)).toEqual(sorted(tasks.flatMap(({ count }) => numbers(count as number))));
});

it('mixes with tasks of one result and with children', async () => {
  const results = await all(
    workerPool({
      scheduler: [
        { way: 'one', value: 'single' },
        {
          way: 'family',
          children: [
            { way: 'numbers', count: 3 },
            { way: 'one', value: 'child' },
          ],
        },
      ],
      worker,
      size: 1,
    }),
  );
  expect(results.map(String).sort()).toEqual(['0', '1', '2', 'child', 'parent', 'single']);
});

it('streams them while the task runs', async () => {
  pool = open();
  const first = await all(solveOn(pool, [{ way: 'ticks', ms: 5 }]).pipe(take(3)));
  expect(first).toEqual([0, 1, 2]);
});

it('delivers the results of a CPU-bound generator while it runs', async () => {
  pool = open();
  const log = newLog();
  const processResult = () => Atomics.add(log, 0, 1);
  expect(await all(solveOn(pool, [{ way: 'slow', count: 8, ms: 20, log }], { processResult }))).toEqual(numbers(8));
});

describe.each(['numbers', 'later'])('an endless generator (%s)', (way) => {
  it('waits for a stalled consumer, and is closed once on unsubscription', async () => {
    pool = open({ size: 1, queueCapacity: 39 });
    const log = newLog();
    const gate = new Subject<void>();
    const subscription = solveOn(pool, [{ way, log }], {
      processResult: () => new Promise((resolve) => gate.subscribe({ complete: () => resolve(undefined) })),
    }).subscribe();
    await waitUntil(() => (log[0] as number) >= 40);
    for (let turns = 0; turns < 200; turns++) await new Promise((resolve) => setImmediate(resolve));
    expect(log[0]).toBeLessThanOrEqual(41);
    expect(log[1]).toBe(0);
    subscription.unsubscribe();
    await waitUntil(() => log[1] === 1);
    gate.complete();
    expect(await all(solveOn(pool, [{ way: 'one', value: 'next' }]))).toEqual(['next']);
    expect(log[1]).toBe(1);
  });

  it('is closed when the consumer stops early', async () => {
    pool = open();
    const log = newLog();
    expect(await all(solveOn(pool, [{ way, log }]).pipe(take(1_000)))).toEqual(numbers(1_000));
    await waitUntil(() => log[1] === 1);
  });

  it.each(['signal', 'terminate', 'timeout'])('is closed by %s', async (by) => {
    pool = open();
    const log = newLog();
    const controller = new AbortController();
    const options: SolveOptions<Way, unknown> = by === 'timeout' ? { timeout: 100 } : { signal: controller.signal };
    const failed = all(solveOn(pool, [{ way, log }], options)).catch((error: Error) => error.name);
    // On a busy machine, the timeout may expire after the first result.
    await waitUntil(() => (log[0] as number) > (by === 'timeout' ? 0 : 100));
    if (by === 'signal') controller.abort();
    if (by === 'terminate') await pool.terminate();
    expect(await failed).toBe(by === 'timeout' ? 'TaskTimeoutError' : 'AbortError');
    await waitUntil(() => log[1] === 1);
  });
});

it('does not count time spent waiting for the consumer towards the timeout', async () => {
  pool = open({ size: 1, queueCapacity: 1 });
  const options = {
    timeout: 1_000,
    processResult: (n: unknown) => new Promise((resolve) => setTimeout(resolve, 500, n)),
  };
  expect(await all(solveOn(pool, [{ way: 'numbers', count: 5 }], options))).toEqual(numbers(5));
});

it('keeps using the other slots of a worker while one task waits', async () => {
  pool = open({ concurrencyPerWorker: 2, queueCapacity: 2 });
  let release: () => void = () => undefined;
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  const stuck = all(solveOn(pool, [{ way: 'numbers', count: 100 }], { processResult: (n) => held.then(() => n) }));
  expect(
    await all(
      solveOn(
        pool,
        numbers(50).map((value) => ({ way: 'one', value })),
      ),
    ),
  ).toHaveLength(50);
  release();
  expect(await stuck).toEqual(numbers(100));
});

it('skips delivered results on a retry', async () => {
  pool = open();
  const results = await all(solveOn(pool, [{ way: 'throws', count: 40, after: 25 }], { retry: 1 }));
  expect(results).toEqual(numbers(40));
});

it('rejects streaming results where a single result is expected', async () => {
  pool = open();
  const log = newLog();
  const error: Error = await pool.run({ way: 'numbers', log }).then(
    () => new Error('it has a result'),
    (thrown) => thrown,
  );
  expect(error).toBeInstanceOf(TaskError);
  expect(error.message).toContain('use solveWith()');
  expect(await all(outcomesOn(pool, [{ way: 'observable', count: 3 }]).pipe(toArray()))).toMatchObject([
    [{ status: 'failed', attempts: 1 }],
  ]);
  expect([...log]).toEqual([0, 0, 0]);
});
