import { type CreatePoolOptions, createPool, OptionError, QueueFullError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { pass, settle, sleep } from '../support/fake-time.js';
import { all, latest, workerCount } from '../support/pools.js';
import { solveAll } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

const pools: { terminate(): Promise<void> }[] = [];

beforeEach(() => {
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'setTimeout', 'setInterval', 'clearInterval'] });
});
afterEach(async () => {
  try {
    await settle(
      'the pools have ended',
      pools.splice(0).map((pool) => pool.terminate()),
    );
    await pass(200);
    expect(vi.getTimerCount(), 'timers left').toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);

/** Workers whose tasks take `ms`, and what they have done. */
function loggingWorker(ms = 100) {
  const log = {
    begun: [] as { n: number; at: number; workerId: number }[],
    running: 0,
    setups: [] as number[],
    teardowns: 0,
  };
  const solve = async (n: number, { workerId }: TaskContext<number>): Promise<number> => {
    log.begun.push({ n, at: Date.now(), workerId });
    log.running++;
    await sleep(ms);
    log.running--;
    return n;
  };
  const setup = (): Promise<void> => {
    log.setups.push(Date.now());
    return sleep(10);
  };
  return { log, worker: inlineWorker(solve, { setup, teardown: () => void log.teardowns++ }) };
}

function open(options: CreatePoolOptions, ms?: number) {
  const { log, worker } = loggingWorker(ms);
  const pool = createPool(worker, options);
  pools.push(pool);
  return { log, pool };
}

describe('resize', () => {
  it.each([
    ['plain', {}, {}],
    ['recycled after each task', { recycle: { maxTasks: 1 } }, {}],
    ['recycled after three tasks', { recycle: { maxTasks: 3 } }, {}],
    ['with keys', {}, { key: (n: number) => n % 16 }],
    ['with a short queue', { queueCapacity: 1 }, {}],
  ])('scales up and down under load, and runs each task once: %s', async (_, options, ofStream) => {
    const { pool, log } = open({ size: 2, ...options });
    const results = solveAll(pool, numbers(200), ofStream);
    for (const size of [6, 1, 4, 3]) {
      pool.resize(size);
      await pass(500);
      const seen: number[] = [];
      for (let i = 0; i < 20; i++) seen.push(await pass(17).then(() => log.running));
      expect(Math.max(...seen)).toBe(size);
    }
    expect(await settle('the stream', [results])).toMatchObject([{ value: numbers(200) }]);
    await settle('close', [pool.close()]);
    expect([log.begun.length, latest(pool.status$).lostWorkers, log.teardowns]).toEqual([200, 0, log.setups.length]);
  });

  it('applies the last of several sizes while workers start, and waitUntilReady() waits for it', async () => {
    const { pool } = open({ size: 4 });
    for (const size of [1, 8, 2]) pool.resize(size);
    await pass(100);
    expect(workerCount(pool)).toBe(2);
    pool.resize(5);
    const states = pool.waitUntilReady().then(() => latest(pool.status$).workers.map(({ state }) => state));
    expect(await settle('ready', [states])).toMatchObject([{ value: new Array(5).fill('idle') }]);
  });

  it('turns a fixed size into a range, and back', async () => {
    const { pool } = open({ size: 3, idleTimeout: 1_000 });
    await pass(5_000);
    pool.resize({ min: 1, max: 4 });
    await pass(900);
    expect(workerCount(pool)).toBe(3);
    await pass(200);
    expect(workerCount(pool)).toBe(1);
    pool.resize(2);
    await pass(5_000);
    expect(workerCount(pool)).toBe(2);
  });

  it('adjusts the limit of maxQueue', async () => {
    const { pool } = open({ size: 1, maxQueue: 0 });
    pool.resize(2);
    const outcomes = await settle(
      'the calls',
      numbers(3).map((n) => pool.run(n)),
    );
    expect(outcomes).toMatchObject([{ value: 0 }, { value: 1 }, { reason: expect.any(QueueFullError) }]);
  });

  it('speeds up a closing pool, and starts no worker once it has stopped', async () => {
    const { pool, log } = open({ size: 1 });
    const calls = numbers(8).map((n) => pool.run(n));
    void pool.close();
    pool.resize(8);
    await pass(300);
    expect(latest(pool.status$)).toMatchObject({ phase: 'stopped', done: calls.length });
    pool.resize(9);
    await pass(100);
    expect(log.setups).toHaveLength(8);
  });

  it('applies to the active run of a workerPool, and to later ones', async () => {
    const { worker, log } = loggingWorker();
    const run$ = workerPool({ scheduler: numbers(9), worker, size: 1 });
    const first = all(run$);
    run$.resize(3);
    await settle('the first run', [first]);
    run$.setRate({ limit: 8, interval: 60_000 });
    await settle('the second run', [all(run$)]);
    expect(log.setups).toHaveLength(6);
    expect(log.begun.at(-1)?.at).toBeGreaterThan(60_000);
  });

  it.each([0, 1.5, undefined, { min: 2, max: 1 }])('rejects %o', (size) => {
    expect(() => open({ size: 1 }).pool.resize(size as number)).toThrow(OptionError);
  });
});

describe('setRate', () => {
  it('sets a rate, lowers it, raises it and removes it, while tasks wait', async () => {
    useBatchesOf(20);
    const { pool, log } = open({ size: 2 }, 10);
    const results = solveAll(pool, numbers(200));
    const begunIn = async (ms: number, rate: Parameters<typeof pool.setRate>[0]): Promise<number> => {
      const before = log.begun.length;
      pool.setRate(rate);
      await pass(ms);
      return log.begun.length - before;
    };
    await pass(55);
    expect(await begunIn(500, { limit: 5, interval: 1_000 })).toBe(5);
    expect(await begunIn(400, { limit: 2, interval: 1_000 })).toBe(0);
    expect(await begunIn(500, { limit: 2, interval: 1_000 })).toBe(2);
    expect(await begunIn(100, { limit: 6, interval: 1_000 })).toBe(4);
    expect(await begunIn(100, undefined)).toBeGreaterThan(15);
    expect(await settle('the stream', [results])).toMatchObject([{ value: numbers(200) }]);
    expect(log.begun).toHaveLength(200);
  });

  it('rejects an invalid rate', () => {
    expect(() => open({ size: 1 }).pool.setRate({ limit: 0, interval: 1 })).toThrow(/rate.limit must be .* got 0/);
  });
});

it('with idleTimeout: Infinity, a pool grows and never shrinks', async () => {
  const { pool } = open({ size: { min: 0, max: 3 }, idleTimeout: Number.POSITIVE_INFINITY });
  await settle('the stream', [solveAll(pool, numbers(3))]);
  await pass(2 ** 32);
  expect(workerCount(pool)).toBe(3);
});

describe('workers are recycled at different moments, never late', () => {
  it('by age', async () => {
    const { log } = open({ size: 4, recycle: { maxAge: 10_000 } });
    await pass(10_010);
    const times = log.setups.slice(4);
    expect(times).toHaveLength(4);
    for (const [i, at] of times.entries()) expect(at - (times[i - 1] ?? 7_800)).toBeGreaterThan(200);
  });

  it('by tasks', async () => {
    const { pool, log } = open({ size: 4, recycle: { maxTasks: 50 } });
    await settle('the stream', [solveAll(pool, numbers(240))]);
    const counts = [1, 2, 3, 4].map((id) => log.begun.filter(({ workerId }) => workerId === id).length);
    expect(new Set(counts).size).toBe(4);
    expect(Math.max(...counts)).toBeLessThanOrEqual(50);
  });
});
