import { type WorkerPoolOptions, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { all, workerCount } from '../support/pools.js';

vi.mock('node:os', async (original) => ({ ...(await original<object>()), availableParallelism: () => 16 }));
// The machine that runs the tests may have a CPU quota.
vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  const readFileSync = (...args: Parameters<typeof fs.readFileSync>) =>
    String(args[0]).startsWith('/sys/fs/cgroup/') ? 'max' : fs.readFileSync(...args);
  return { ...fs, readFileSync };
});

const MIB = 2 ** 20;
const MINUTE = 60_000;
const limitMemory = (bytes?: number) => vi.spyOn(process, 'constrainedMemory').mockReturnValue(bytes as number);

beforeEach(() => {
  limitMemory(0);
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

type Task = 'short' | 'long' | 'parent' | 'flaky';
const worker = inlineWorker(async (task: Task, context) => {
  if (task === 'flaky' && context.attempt < 3) throw new Error('try again');
  if (task === 'parent') for (const child of ['long', 'short', 'short', 'short'] as const) context.enqueue(child);
  await new Promise((resolve) => setTimeout(resolve, task === 'long' ? 2 * MINUTE : 1000));
});
const long = (length: number): Task[] => Array.from({ length }, () => 'long');
const poolOf = (scheduler: Iterable<Task>, options?: Partial<WorkerPoolOptions<Task, void>>) =>
  workerPool({ ...options, scheduler, worker });

/** Runs a pool to its end, and returns how many workers it had after a minute. */
async function workersOf(pool$: ReturnType<typeof poolOf>, control?: () => unknown): Promise<number> {
  const run = all(pool$);
  await vi.advanceTimersByTimeAsync(100);
  const controlled = control?.();
  await vi.advanceTimersByTimeAsync(MINUTE);
  const count = workerCount(pool$);
  await vi.advanceTimersByTimeAsync(5 * MINUTE);
  await Promise.all([run, controlled]);
  return count;
}

describe('the default size on 16 cores', () => {
  it.each([
    [3, {}, 3],
    [3, { concurrencyPerWorker: 8 }, 3],
    [20, {}, 16],
    [3, { size: 5 }, 5],
  ])('gives an array of %i tasks with %j %i workers', async (tasks, options, expected) => {
    expect(await workersOf(poolOf(long(tasks), options))).toBe(expected);
  });

  it('starts one worker for an empty array', async () => {
    const pool$ = poolOf([]);
    await workersOf(pool$);
    expect(pool$.status.workers).toHaveLength(1);
  });

  it('counts the tasks when the run starts', async () => {
    const tasks: Task[] = [];
    const pool$ = poolOf(tasks, { concurrencyPerWorker: 8 });
    tasks.push(...long(3));
    expect(await workersOf(pool$)).toBe(3);
  });

  it.each([undefined, 10])('keeps the workers that child tasks start, with idleTimeout %s', async (idleTimeout) => {
    expect(await workersOf(poolOf(['parent'], { idleTimeout }))).toBe(4);
  });

  it('does not grow for retries', async () => {
    expect(await workersOf(poolOf(['long', 'short', 'flaky'], { retry: 3 }))).toBe(3);
  });

  it('does not grow when the workers are recycled', async () => {
    const pool$ = poolOf(['long', 'short', 'short']);
    expect(await workersOf(pool$, () => pool$.recycleWorkers())).toBe(3);
  });

  it('lets idle workers stop after a resize to a range', async () => {
    const pool$ = poolOf(['long', 'short', 'short']);
    expect(await workersOf(pool$, () => pool$.resize({ min: 1, max: 4 }))).toBe(1);
  });

  it.each([
    [512 * MIB, 4],
    [511 * MIB, 3],
    [64 * MIB, 1],
    [0, 16],
    [undefined, 16],
    [2 ** 64, 16],
  ])('gives another scheduler, under a memory limit of %s bytes, %i workers', async (bytes, expected) => {
    limitMemory(bytes);
    expect(await workersOf(poolOf(new Set(long(1))))).toBe(expected);
  });

  it('lets an explicit size exceed the memory limit', async () => {
    limitMemory(128 * MIB);
    expect(await workersOf(poolOf(long(1), { size: 3 }))).toBe(3);
  });
});
