import { type CreatePoolOptions, createPool, mapAsync, type Pool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, lastValueFrom, noop, switchMap, take, timer } from 'rxjs';
import { describe, expect, test } from 'vitest';
import { latest, until } from '../support/pools.js';
import { solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { inVirtualTime, wait } from '../support/virtual-time.js';

const FOREVER = 1_000_000;
const CANCEL_AT = 100;

/** A task is its duration. The solver ignores its abort signal, and returns when it started. */
const worker = inlineWorker(async (ms: number) => {
  const startedAt = Date.now();
  await wait(ms);
  return startedAt;
});

async function runAndCancel(pool: Pool<number, number>, ms: number, options = {}): Promise<void> {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), CANCEL_AT);
  await expect(pool.run(ms, { ...options, signal: controller.signal })).rejects.toThrow('aborted');
}

const lossTime = (pool: Pool<number, number>) =>
  until(pool.quorum$, ({ members }) => members.some(({ state }) => state === 'lost')).then(() => Date.now());

function expectSoonAfter(time: number, earliest: number): void {
  expect(time).toBeGreaterThanOrEqual(earliest);
  expect(time).toBeLessThan(earliest + 50);
}

describe.each([true, false])('a worker that ignores a cancellation (shared memory: %s)', (hasSharedMemory) => {
  const withPool = (options: CreatePoolOptions, use: (pool: Pool<number, number>) => Promise<void>) =>
    inVirtualTime(
      async () => {
        const pool = createPool(worker, { size: 1, ...options });
        await use(pool);
        await pool.terminate();
      },
      { hasSharedMemory },
    );

  test.each([undefined, 0, 2_000])('is replaced after `gracePeriod` (%s) if a call waits', (gracePeriod) =>
    withPool({ gracePeriod }, async (pool) => {
      await runAndCancel(pool, FOREVER);
      expectSoonAfter(await pool.run(1), CANCEL_AT + (gracePeriod ?? 250));
    }),
  );

  test.each<CreatePoolOptions>([
    {},
    { size: 2 },
    { size: { min: 0, max: 2 } },
    { concurrencyPerWorker: 3 },
    { recycle: { maxTasks: 1 } },
  ])('is replaced after switchMap, with %j', (options) =>
    withPool(options, async (pool) => {
      const results$ = timer(0, CANCEL_AT).pipe(
        take(2),
        switchMap((query) => solveOn(pool, query === 0 ? Array(20).fill(FOREVER) : [1])),
      );
      expectSoonAfter(await firstValueFrom(results$), CANCEL_AT + 250);
    }),
  );

  test('is replaced if a task was prefetched behind the cancelled one', () =>
    withPool({}, async (pool) => {
      useBatchesOf(4);
      const [, startedAt] = await Promise.all([runAndCancel(pool, FOREVER), lastValueFrom(solveOn(pool, [1]))]);
      expectSoonAfter(startedAt, CANCEL_AT + 250);
    }));

  test('is replaced if a call waits for its key, although another worker is idle', () =>
    withPool({ size: 2 }, async (pool) => {
      await runAndCancel(pool, FOREVER, { key: 'a' });
      expectSoonAfter(await pool.run(1, { key: 'a' }), CANCEL_AT + 250);
    }));

  test('is replaced immediately if work arrives after the grace period', () =>
    withPool({}, async (pool) => {
      await runAndCancel(pool, FOREVER);
      await wait(2_000);
      expectSoonAfter(await pool.run(1), CANCEL_AT + 2_000);
    }));

  test('has until `stopTimeout` while other workers keep up', () =>
    withPool({ size: 2, stopTimeout: 3_000 }, async (pool) => {
      await runAndCancel(pool, FOREVER);
      await pool.run(1_000);
      expectSoonAfter(await lossTime(pool), CANCEL_AT + 3_000);
    }));

  test('is still held to the `timeout` of the task', () =>
    withPool({ gracePeriod: 200 }, async (pool) => {
      await runAndCancel(pool, FOREVER, { timeout: 500 });
      expectSoonAfter(await lossTime(pool), 500 + 200);
    }));

  test('is kept if the task ends within the grace period', () =>
    withPool({}, async (pool) => {
      await runAndCancel(pool, 300);
      expectSoonAfter(await pool.run(1_000), 300);
      expect(latest(pool.status$).lostWorkers).toBe(0);
    }));

  test('is kept while it makes progress with other tasks', () =>
    withPool({ concurrencyPerWorker: 2 }, async (pool) => {
      await Promise.all([runAndCancel(pool, 2_000), solveAll(pool, Array(10).fill(400))]);
      expect(latest(pool.status$).lostWorkers).toBe(0);
    }));
});

test.each(['unsubscribing', 'aborting'])('%s starts no queued task of a paused stream', (how) =>
  inVirtualTime(async () => {
    let started = 0;
    const pool = createPool(
      inlineWorker((_task: number) => ++started),
      { size: 1, queueCapacity: 3 },
    );
    const controller = new AbortController();
    const subscription = solveOn(pool, Array(100).fill(0), { signal: controller.signal })
      .pipe(mapAsync(() => wait(10 * CANCEL_AT)))
      .subscribe({ error: noop });
    await wait(CANCEL_AT);
    const before = started;
    if (how === 'aborting') controller.abort();
    else subscription.unsubscribe();
    await wait(20 * CANCEL_AT);
    await pool.close();
    expect(started).toBe(before);
  }),
);
