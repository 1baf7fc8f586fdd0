import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { EMPTY, expand, mergeMap, of, range, takeUntil, timer } from 'rxjs';
import { expect, test } from 'vitest';
import { all, latest, workerCount } from '../support/pools.js';
import { solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { inVirtualTime, wait } from '../support/virtual-time.js';

/** A task is its duration, and its result is the time at which it ended. */
const sleep = (ms: number) => wait(ms).then(() => Date.now());

test.each([5, 6])('%i tasks start at once on two workers with three slots each', (count) =>
  inVirtualTime(async () => {
    const pool = createPool(inlineWorker(sleep), { size: 2, concurrencyPerWorker: 3 });
    await pool.waitUntilReady();
    expect(Math.max(...(await solveAll(pool, Array(count).fill(100))))).toBeLessThan(200);
    await pool.close();
  }),
);

test.each([
  ['their key', {}, { key: () => 'a' }],
  ['the rate', { rate: { limit: 1, interval: 100 } }, {}],
])('tasks that wait for %s start no further workers', (_, poolOptions, options) =>
  inVirtualTime(async () => {
    const pool = createPool(inlineWorker(sleep), { size: { min: 0, max: 4 }, ...poolOptions });
    await solveAll(pool, [10, 10, 10, 10], options);
    expect(workerCount(pool)).toBe(1);
    await pool.close();
  }),
);

test('a succession of short streams does not starve a long one', () =>
  inVirtualTime(async () => {
    const pool = createPool(inlineWorker(sleep), { size: 1 });
    const chain$ = of(0).pipe(expand((now) => (now < 2_000 ? solveOn(pool, [10]) : EMPTY)));
    const [ends] = await Promise.all([solveAll(pool, Array(20).fill(10)), all(range(3).pipe(mergeMap(() => chain$)))]);
    expect(ends.at(-1)).toBeLessThan(1_200);
    await pool.close();
  }));

test('a task that must run alone after a crash is not starved by a busy stream', () =>
  inVirtualTime(async () => {
    const faults = [{ worker: 1, direction: 'from-worker', frame: 2, do: 'crash' }] as const;
    const pool = createPool(inlineWorker(sleep, {}, { faults }), { size: 1, concurrencyPerWorker: 3 });
    const durations = Array.from({ length: 300 }, (_, i) => 7 + (i % 5));
    const [end] = await Promise.all([pool.run(5), solveAll(pool, durations)]);
    expect(end).toBeLessThan(Date.now() / 2);
    expect(latest(pool.status$).lostWorkers).toBe(1);
    await pool.close();
  }));

test('endless generators share a small result buffer, with each other and with new tasks', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker(function* (name: string) {
      for (;;) yield name;
    });
    const pool = createPool(worker, { size: 3, queueCapacity: 1 });
    const processResult = (name: string) => wait(10).then(() => name);
    const names = await all(solveOn(pool, ['a', 'b', 'c'], { processResult }).pipe(takeUntil(timer(400))));
    expect(new Set(names.slice(-10)).size).toBe(3);
    await pool.close();
  }));

test('a call gets its own result although earlier calls have children, and cancelling one spares the others', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker<string, string>(async (name, { enqueue }) => {
      if (name === 'parent') for (const child of ['x', 'y']) enqueue(child);
      await wait(10);
      return name;
    });
    const pool = createPool(worker, { size: 1 });
    await pool.run('parent');
    const controller = new AbortController();
    const calls = [pool.run('a'), pool.run('b', { signal: controller.signal }).catch(() => 'aborted'), pool.run('c')];
    controller.abort();
    expect(await Promise.all(calls)).toEqual(['a', 'aborted', 'c']);
    await pool.close();
    expect(latest(pool.status$)).toMatchObject({ pulled: 4, enqueued: 2, done: 5, cancelled: 1 });
  }));

test.each(['key', 'priority'])('a stream errors with what `%s` throws for a child task', async (option) => {
  const pool = createPool(
    inlineWorker<number, void>((depth, { enqueue }) => enqueue(depth + 1)),
    { size: 1 },
  );
  const ofRoot = (depth: number) => {
    if (depth > 0) throw new Error('not a root');
    return 0;
  };
  await expect(all(solveOn(pool, [0, 0], option === 'key' ? { key: ofRoot } : { priority: ofRoot }))).rejects.toThrow(
    'not a root',
  );
  await pool.close();
  expect(latest(pool.status$)).toMatchObject({ queued: 0, inFlight: 0 });
});

test("close({ waiting: 'cancel' }) finishes running tasks, but not their retries, children or batches", () =>
  inVirtualTime(async () => {
    useBatchesOf(4);
    const started: string[] = [];
    const worker = inlineWorker<string, string>(async (name, { enqueue }) => {
      started.push(name);
      await wait(100);
      if (name === 'fails') throw new Error('try again');
      enqueue('child');
      return name;
    });
    const pool = createPool(worker, { size: 1, concurrencyPerWorker: 2 });
    const results = all(solveOn(pool, ['parent', 'fails', 'a', 'b'], { retry: 1 }));
    await wait(50);
    await pool.close({ waiting: 'cancel' });
    expect(await results).toEqual(['parent']);
    expect(started).toEqual(['parent', 'fails']);
    expect(latest(pool.status$)).toMatchObject({ done: 1, cancelled: 4 });
  }));

test.each([true, false])(
  'a worker that never starts a task with a timeout is replaced (shared memory: %s)',
  (hasSharedMemory) =>
    inVirtualTime(
      async () => {
        const faults = [{ worker: 1, direction: 'to-worker', frame: 1, do: 'delay', duration: 60_000 }] as const;
        const pool = createPool(inlineWorker(sleep, {}, { faults }), { size: 1, gracePeriod: 100 });
        expect(await pool.run(1, { timeout: 200, retry: 1 })).toBeLessThan(500);
        await pool.close();
      },
      { hasSharedMemory },
    ),
);
