// The defaults keep a pool busy on any number of cores. Inline workers stand for them, in virtual time.
import { createPool, mapAsync, type PoolOptions, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';

const TASK_MS = 300;
const TASKS_PER_WORKER = 8;
const ROWS = 300;

const plain = inlineWorker((task: number) => wait(TASK_MS).then(() => task));
const generator = inlineWorker(async function* (_: number) {
  for (let page = 0; page < 10; page++) {
    await wait(TASK_MS / 10);
    yield* Array(ROWS / 10).keys();
  }
});
const parent = inlineWorker(async (children: number, context) => {
  for (let child = 0; child < children; child++) context.enqueue(0);
  await wait(TASK_MS);
});

const JOBS: Record<string, (scheduler: number[], size: number) => Observable<unknown>> = {
  plain: (scheduler, size) => workerPool({ scheduler, worker: plain, size }),
  ordered: (scheduler, size) => workerPool({ scheduler, worker: plain, size, ordered: true }),
  keyed: (scheduler, size) => workerPool({ scheduler, worker: plain, size, key: (task) => task % (2 * size) }),
  'with generators': (scheduler, size) => workerPool({ scheduler, worker: generator, size }),
  'ordered, with generators': (scheduler, size) => workerPool({ scheduler, worker: generator, size, ordered: true }),
  'with child tasks': ({ length }, size) => workerPool({ scheduler: [length - 1], worker: parent, size }),
  'in two stages': (scheduler, size) => workerPool({ scheduler, worker: plain, size }).pipe(solveWith(plain, { size })),
};

describe.each([1, 4, 16, 64])('a job keeps four fifths of %i workers busy', (size) => {
  it.each(Object.entries(JOBS))('%s', (name, job) =>
    inVirtualTime(async () => {
      // Two tasks of a generator already yield more results than a worker's share of the buffer.
      const tasksPerWorker = name.includes('generators') ? 2 : TASKS_PER_WORKER;
      await all(job([...Array(tasksPerWorker * size).keys()], size));
      const utilization = (tasksPerWorker * TASK_MS) / Date.now();
      expect(utilization).toBeGreaterThanOrEqual(0.8);
      expect(utilization).toBeLessThanOrEqual(1);
    }),
  );
});

describe('the results that wait for a stalled consumer', () => {
  const stall = (options: PoolOptions, ordered: boolean, size?: number) =>
    inVirtualTime(async () => {
      const pool = createPool(generator, options);
      const subscription = pullFrom(Array(100).fill(0))
        .pipe(solveWith(pool, { ordered, processResult: () => new Promise(() => {}) }))
        .subscribe();
      await wait(10_000);
      if (size) pool.resize(size);
      await wait(10_000);
      const { buffered, concurrency } = pool.status;
      subscription.unsubscribe();
      await pool.close();
      return buffered - concurrency;
    });

  it.each([
    ['are 512 for each worker of ordered generators', 4_096, () => stall({ size: 8 }, true)],
    ['do not grow with concurrencyPerWorker', 1_024, () => stall({ size: 1, concurrencyPerWorker: 8 }, true)],
    ['follow resize', 4_096, () => stall({ size: 2 }, true, 8)],
    ['do not grow without ordered', 1_024, () => stall({ size: 8 }, false)],
    ['do not exceed queueCapacity', 1_024, () => stall({ size: 8, queueCapacity: 1_024 }, true)],
  ])('%s', async (_, limit, run) => {
    const buffered = await run();
    expect(buffered).toBeLessThanOrEqual(limit);
    expect(buffered).toBeGreaterThan(0.7 * limit);
  });
});

describe('an ordered stream', () => {
  const COUNT = 7_000;
  const tasks = [...Array(COUNT).keys()];
  const slowFirst = inlineWorker((task: number) => (task === 0 ? wait(60_000).then(() => task) : task));

  it.each<[string, number, PoolOptions]>([
    ['512 results for each worker', 4_096, { size: 8 }],
    ['the default capacity with two workers', 1_024, { size: 2 }],
    ['a queueCapacity that is given', 1_024, { size: 8, queueCapacity: 1_024 }],
  ])('holds %s behind a slow task, and delivers them in order', (_, limit, options) =>
    inVirtualTime(async () => {
      const pool$ = workerPool({ ...options, scheduler: tasks, worker: slowFirst, ordered: true });
      const results = all(pool$.pipe(mapAsync(async (result) => result)));
      await wait(30_000);
      // Each slot adds a place, and the slow task has taken one.
      expect(pool$.status.buffered).toBe(limit + pool$.status.concurrency - 1);
      expect(await results).toEqual(tasks);
    }),
  );

  it('holds no more than the default capacity before a slow consumer', () =>
    inVirtualTime(async () => {
      const worker = inlineWorker((task: number) => wait(1).then(() => task));
      const pool$ = workerPool({ scheduler: tasks.slice(0, 3_000), worker, size: 8, ordered: true });
      let most = 0;
      const save = (): Promise<void> => {
        most = Math.max(most, pool$.status.buffered);
        return wait(2);
      };
      await all(pool$.pipe(mapAsync(save)));
      expect(most).toBeGreaterThan(1_000);
      expect(most).toBeLessThanOrEqual(1_024 + 8);
    }));

  it('starts no task after a slow one until a slow consumer has brought the buffer back to the default', () =>
    inVirtualTime(async () => {
      const pool$ = workerPool({ scheduler: tasks, worker: slowFirst, size: 8, ordered: true });
      const done: number[] = [];
      async function save(result: number): Promise<void> {
        if (result % 1_000 === 0) done.push(pool$.status.done);
        await wait(1);
      }
      await all(pool$.pipe(mapAsync(save)));
      expect(done.slice(0, 4)).toEqual([4_104, 4_104, 4_104, 4_104]);
      expect(done[4]).toBeLessThanOrEqual(4_001 + 1_024 + 8);
    }));
});
