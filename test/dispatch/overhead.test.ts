// What a shape of job costs, in frames and in visits of a round.
import { createPool, type Pool, pullFrom, solveWith, withPayload } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { mergeMap, range } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Dispatcher } from '../../src/dispatch/dispatcher.js';
import { FlowControl } from '../../src/dispatch/flow-control.js';
import { TaskCost } from '../../src/dispatch/task-cost.js';
import { PoolWorker } from '../../src/workers/pool-worker.js';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all, anyWorker, fixture, typedFixture } from '../support/pools.js';
import { useBatchesOf, useByteLimits } from '../support/stream-tuning.js';

afterEach(() => void vi.restoreAllMocks());

const solve = <R>(pool: Pool<number, R>, tasks: number[], options = {}) =>
  all(pullFrom(tasks).pipe(solveWith(pool, options)));

function recordFrames() {
  const { calls } = vi.spyOn(PoolWorker.prototype, 'send').mock;
  return {
    credits: () => calls.filter(([{ type }]) => type === 'credit').length,
    batchSizes: () => calls.flatMap(([frame]) => (frame.type === 'tasks' ? frame.values.length : [])),
  };
}

/** Makes the pool believe that each task has run for `taskMs`. */
function reportTaskMs(taskMs: number): void {
  const { onFinished } = TaskCost.prototype;
  vi.spyOn(TaskCost.prototype, 'onFinished').mockImplementation(function (this: TaskCost, count, _, batch) {
    onFinished.call(this, count, count * taskMs, batch);
  });
}

describe.each(['counting.worker.mjs', 'counting-module.mjs'])('in %s', (file) => {
  const tasks = Array.from({ length: 5_000 }, (_, at) => (at * 7) % 10);
  const expected = tasks.flatMap((count) => [...Array(count).keys()]);

  describe.each(['generator', 'asyncGenerator', 'observable'])('a short %s', (solver) => {
    it.each([false, true])('needs no frame of its own (ordered: %s)', async (ordered) => {
      const pool = createPool(typedFixture<number, number>(file), { size: 1 });
      onTestFinished(() => pool.close());
      const sent = recordFrames();
      const received = vi.spyOn(Dispatcher.prototype, 'receive');
      expect(await solve(pool.solver(solver) as Pool<number, number>, tasks, { ordered })).toEqual(expected);
      expect(sent.credits()).toBeLessThan(tasks.length / 20);
      expect(received.mock.calls.length).toBeLessThan(tasks.length / 2);
    });
  });
});

it('a rare large generator does not shrink the batches of the others', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker((count: number) => Array(count).keys());
    const pool = createPool(worker, { size: 2 });
    const sent = recordFrames();
    const tasks = Array.from({ length: 5_000 }, (_, at) => (at % 500 === 0 ? 300 : 0));
    expect(await solve(pool, tasks)).toHaveLength(3_000);
    expect(sent.batchSizes().length).toBeLessThan(100);
    await pool.close();
  }));

it('a round visits only the generators that have sent a result', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker(async function* (ms: number) {
      for (let page = 0; page < 4; page++) yield await wait(ms);
    });
    const pool = createPool(worker, { size: 1, concurrencyPerWorker: 100 });
    const visits = vi.spyOn(FlowControl.prototype, 'creditDue');
    const results = await solve(pool, [...Array(100).keys()]);
    expect(visits.mock.calls.length).toBeLessThanOrEqual(results.length);
    await pool.close();
  }));

it('a small queue of tiny tasks makes two batches, so that one travels while the other runs', () =>
  inVirtualTime(async () => {
    useBatchesOf(64);
    await using pool = createPool(inlineWorker<number, number>(Number), { size: 1, queueCapacity: 15 });
    const sent = recordFrames();
    await solve(pool, [...Array(100).keys()]);
    expect(sent.batchSizes().slice(0, 2)).toEqual([8, 8]);
  }));

describe('behind a consumer that is slower than the workers', () => {
  /** Returns the sizes of the batches in the middle of a job, whose tasks each report a run time of `taskMs`. */
  const refillSizes = ({ task = '', taskMs = 0.002, isMessage = false, takenPerMs = 100 }) =>
    inVirtualTime(async () => {
      reportTaskMs(taskMs);
      await using pool = createPool(
        inlineWorker((text: string) => text.length),
        { size: 2, queueCapacity: 1_024 },
      );
      const sent = recordFrames();
      let [taken, skipped] = [0, 0];
      const worker = isMessage ? withPayload(pool, (text: string) => text) : pool;
      for await (const _ of pullFrom(pullFrom(Array<string>(9_000).fill(task)).pipe(solveWith(worker)))) {
        if (++taken % takenPerMs === 0) await wait(1);
        if (taken === 3_000) skipped = sent.batchSizes().length;
        if (taken === 5_000) break;
      }
      return [...new Set(sent.batchSizes().slice(skipped))];
    });

  it.each([
    ['less than 1 ms of work goes to one worker', {}, 192, 384],
    ['more work is split', { taskMs: 0.01 }, 96, 191],
    ['small tasks wait for a quarter of a group', { takenPerMs: 10 }, 52, 95],
    ['large tasks are sent every 4 ms', { task: 'x'.repeat(500), takenPerMs: 10 }, 26, 51],
    ["a broker's large messages count as small", { task: 'x'.repeat(500), isMessage: true, takenPerMs: 10 }, 52, 95],
  ])('%s', async (_, job, fewest, most) => {
    const sizes = await refillSizes(job);
    expect(sizes).not.toEqual([]);
    expect(Math.min(...sizes)).toBeGreaterThanOrEqual(fewest);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(most);
  });
});

it('short jobs that keep the workers busy together need about one message each', () =>
  inVirtualTime(async () => {
    reportTaskMs(0.05);
    await using pool = createPool(inlineWorker(String), { size: 2 });
    await solve(pool, Array(200).fill(0));
    const sent = recordFrames();
    const jobs = 200;
    const job$ = pullFrom(Array<number>(20).fill(0)).pipe(solveWith(pool));
    expect(await all(range(jobs).pipe(mergeMap(() => job$, 8)))).toHaveLength(20 * jobs);
    expect(sent.batchSizes().length).toBeLessThan(1.5 * jobs);
  }));

it('tasks that take long to read, and no time to solve, are not batched', async () => {
  const execArgv = ['--import', fixture('dispatch/reading-clock.mjs').href];
  await using pool = createPool(anyWorker, { size: 1, execArgv });
  const sent = recordFrames();
  const task = { do: 'echo', value: 1, takes20Ms: Array(2_000).fill(1n) };
  expect(await all(pullFrom(Array(20).fill(task)).pipe(solveWith(pool)))).toHaveLength(20);
  expect(sent.batchSizes()).toEqual(Array(20).fill(1));
});

describe('after a stream of tiny tasks', () => {
  async function warmPool<R>(solver: (task: number) => R, size: number, concurrencyPerWorker = 1) {
    const pool = createPool(inlineWorker(solver), { size, concurrencyPerWorker });
    await solve(pool, Array(2_000).fill(0));
    return pool;
  }

  it.each([
    [32, true],
    [1, false],
  ])('the next starts with a batch of %i (shared memory: %s)', (size, hasSharedMemory) =>
    inVirtualTime(
      async () => {
        const pool = await warmPool((task) => task, 1);
        const sent = recordFrames();
        await solve(pool, Array(200).fill(0));
        expect(sent.batchSizes()[0]).toBe(size);
        await pool.close();
      },
      { hasSharedMemory },
    ),
  );

  it.each([2, 4, 16])('slow tasks still use all %i workers', (size) =>
    inVirtualTime(async () => {
      const pool = await warmPool((ms) => ms && wait(ms), size);
      const startedAt = Date.now();
      await solve(pool, Array(2 * size).fill(1_000));
      expect(Date.now() - startedAt).toBeLessThan(2_100);
      await pool.close();
    }),
  );

  it('concurrent slow tasks are spread over all workers', () =>
    inVirtualTime(async () => {
      const pool = await warmPool((ms) => ms && wait(ms), 4, 8);
      const workers = new Set<unknown>();
      await solve(pool, Array(8).fill(1_000), {
        onOutcome: ({ workerId }: { workerId: number }) => workers.add(workerId),
      });
      expect(workers.size).toBe(4);
      await pool.close();
    }));

  it('slow tasks start in the order of their priority', () =>
    inVirtualTime(async () => {
      const started: number[] = [];
      const pool = await warmPool((ms) => ms && started.push(ms) && wait(ms), 4);
      const tasks = Array.from({ length: 24 }, (_, at) => 1_000 - at);
      await solve(pool, tasks, { priority: (ms: number) => ms });
      expect(started).toEqual(tasks);
      await pool.close();
    }));

  it('only one batch is sent before the first measurement', () =>
    inVirtualTime(async () => {
      const pool = await warmPool((ms) => ms && wait(ms), 4);
      const results = solve(pool, Array(200).fill(10));
      await wait(1);
      expect(pool.status.inFlight).toBeLessThanOrEqual(32 + 4);
      await results;
      await pool.close();
    }));

  it('large results keep to the byte limit', () =>
    inVirtualTime(async () => {
      useByteLimits({ results: 400_000 });
      const pool = await warmPool((bytes) => bytes && wait(1).then(() => new Uint8Array(bytes)), 2);
      const stalled = solveWith(pool, { processResult: () => new Promise(() => {}) });
      const subscription = pullFrom(Array(200).fill(100_000)).pipe(stalled).subscribe();
      await wait(1_000);
      expect(pool.status.buffered).toBeLessThanOrEqual(8);
      subscription.unsubscribe();
      await pool.close();
    }));
});

it('single results after large generators are batched again', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker((count: number) => count && Array(count).keys());
    const pool = createPool(worker, { size: 2 });
    const sent = recordFrames();
    await solve(pool, [...Array(40).fill(300), ...Array(5_000).fill(0)]);
    expect(sent.batchSizes().length).toBeLessThan(500);
    await pool.close();
  }));

it('the slow tasks of an earlier stream do not hold up new streams beside a long one', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker((ms: number) => wait(ms));
    const pool = createPool(worker, { size: 2 });
    await solve(pool, [60_000]);
    const long = solve(pool, Array(1_000).fill(20));
    await wait(100);
    const startedAt = Date.now();
    await Promise.all([0, 30].map((ms) => wait(ms).then(() => solve(pool, [50]))));
    expect(Date.now() - startedAt).toBeLessThan(200);
    await long;
    await pool.close();
  }));

describe('child tasks after the end of the input', () => {
  const slowChildren = typedFixture<object, number | undefined>('dispatch/slow-children.worker.mjs');

  it('are sent in batches as large as those of an open stream', () =>
    inVirtualTime(async () => {
      const worker = inlineWorker((children: number, { enqueue }) => {
        for (let count = 0; count < children; count++) enqueue(0);
        return children;
      });
      const sent = recordFrames();
      async function framesFor(tasks: number[]): Promise<number> {
        const earlier = sent.batchSizes().length;
        const pool = createPool(worker, { size: 2 });
        await solve(pool, tasks);
        await pool.close();
        return sent.batchSizes().length - earlier;
      }
      expect(await framesFor([20_000])).toBeLessThan(1.5 * (await framesFor(Array(20_000).fill(0))));
    }));

  /** Returns the sizes of the batches of a job whose tasks each report `taskMs`. A task above 0 adds the next lower. */
  const batchSizesOf = (tasks: number[], taskMs: number, size: number) =>
    inVirtualTime(async () => {
      reportTaskMs(taskMs);
      const worker = inlineWorker((left: number, { enqueue }) => {
        if (left > 0) enqueue(left - 1);
        return left;
      });
      await using pool = createPool(worker, { size });
      const sent = recordFrames();
      await solve(pool, tasks);
      return sent.batchSizes();
    });

  it('share messages if each task adds only one', async () => {
    const sizes = await batchSizesOf(Array(200).fill(49), 0.05, 2);
    expect(10_000 / sizes.length).toBeGreaterThan(20);
  });

  it('do not keep the last tasks from being sent one by one, if the only child came long ago', async () => {
    const sizes = await batchSizesOf([1, ...Array(2_000).fill(0)], 0.2, 4);
    expect(Math.max(...sizes)).toBeGreaterThan(20);
    expect(sizes.slice(-4)).toEqual([1, 1, 1, 1]);
  });

  it.each([
    ['are the only children', []],
    ['follow tiny tasks of the input', Array(5_000).fill({})],
    ['follow tiny tasks and one early child', [{ tiny: 1, slow: 0 }, ...Array(5_000).fill({})]],
  ])('spread over all workers if a few slow ones %s', async (_, earlier: object[]) => {
    await using pool = createPool(slowChildren, { size: 4 });
    const tasks = [...earlier, { tiny: 0, slow: 4, begun: new Int32Array(new SharedArrayBuffer(4)) }];
    const threadIds = await all(pullFrom(tasks).pipe(solveWith(pool)));
    expect(new Set(threadIds.filter(Boolean)).size).toBe(4);
  });

  it('spread over eight workers if slow ones follow tiny ones', async () => {
    const pool = createPool(slowChildren, { size: 8 });
    onTestFinished(() => pool.terminate());
    const parent = { tiny: 20_000, slow: 8, begun: new Int32Array(new SharedArrayBuffer(4)) };
    const threadIds = await all(pullFrom([parent]).pipe(solveWith(pool)));
    expect(new Set(threadIds.filter(Boolean)).size).toBe(8);
  });
});
