import { type CreatePoolOptions, createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { pass, settled, sleep } from '../support/fake-time.js';
import { workerCount } from '../support/pools.js';
import { warnings } from '../support/warnings.js';

const FOREVER = 2 ** 30;
const pools: { terminate(): Promise<void> }[] = [];
/** When each worker ran `setup`. */
let starts: number[];

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  warnings();
  starts = [];
});

afterEach(async () => {
  try {
    await settled(...pools.splice(0).map((pool) => pool.terminate()));
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

/** Opens a pool whose tasks sleep for the given time and return the id of their worker. */
function open(options: CreatePoolOptions, hooks: { onBroadcast?(): unknown; teardown?(): Promise<void> } = {}) {
  const solve = (ms: number, { signal, workerId }: TaskContext<number>) => sleep(ms, signal).then(() => workerId);
  const pool = createPool(inlineWorker(solve, { ...hooks, setup: () => void starts.push(Date.now()) }), options);
  pools.push(pool);
  return pool;
}

describe('a worker that fails by itself', () => {
  const failAfter = (ms: number) => ({ onBroadcast: () => sleep(ms).then(() => Promise.reject(new Error('no'))) });
  const lifetimes = () => starts.slice(1).map((at, index) => Math.floor((at - (starts[index] as number)) / 10) * 10);

  it('is replaced immediately at first, then with a growing delay', async () => {
    open({ size: 1 }, failAfter(100)).broadcast('fail');
    await pass(500);
    expect(lifetimes()).toEqual([100, 150, 200]);
  });

  it('is always replaced immediately if it was idle for a second', async () => {
    open({ size: 1 }, failAfter(1_100)).broadcast('fail');
    await pass(5_000);
    expect(lifetimes()).toEqual([1_100, 1_100, 1_100, 1_100]);
  });

  it('is not replaced if the pool does not need it', async () => {
    const pool = open({ size: { min: 0, max: 1 } }, failAfter(10));
    await settled(pool.run(1));
    pool.broadcast('fail');
    await pass(100);
    expect([starts.length, workerCount(pool)]).toEqual([1, 0]);
  });
});

describe('an elastic pool', () => {
  const options = { size: { min: 0, max: 1 }, idleTimeout: 1_000 };

  it('measures the idle timeout from the end of the last task', async () => {
    const pool = open(options);
    for (const ms of [1, 1, 3_000]) await Promise.all([pool.run(ms), pass(ms + 900)]);
    expect([starts.length, workerCount(pool)]).toEqual([1, 1]);
    await pass(200);
    expect(workerCount(pool)).toBe(0);
  });

  it('counts a stopping worker against its maximum, until stopTimeout', async () => {
    const pool = open({ ...options, stopTimeout: 2_000 }, { teardown: () => sleep(undefined) });
    await Promise.all([pool.run(1), pass(1_100)]);
    expect(await settled(pool.run(1))).toEqual([2]);
    expect(starts[1]).toBeCloseTo(3_000, -2);
  });
});

describe('endless tasks in a pool that recycles its workers', () => {
  const recycle = { maxTasks: 1 };

  it('do not block later tasks', async () => {
    const pool = open({ size: 1, concurrencyPerWorker: 2, recycle });
    pool.run(FOREVER).catch(() => undefined);
    const later = Promise.all([pool.run(1), pool.run(1)]);
    await pass(121_000);
    expect(await settled(later)).toEqual([[2, 3]]);
  });

  it.each([
    [{ concurrencyPerWorker: 2 }, 1 + 16],
    [{ concurrencyPerWorker: 1 }, 1],
  ])('with %o occupy at most %i workers', async (options, size) => {
    const pool = open({ size: 1, recycle, ...options });
    for (let count = 0; count < 20; count++) pool.run(FOREVER).catch(() => undefined);
    await pass(2_500_000);
    expect(workerCount(pool)).toBe(size);
  });
});
