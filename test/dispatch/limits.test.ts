import {
  type CreatePoolOptions,
  createPool,
  OptionError,
  pullFrom,
  QueueFullError,
  solveWith,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { inVirtualTime, pass, passUntil, settled, wait } from '../support/fake-time.js';
import { gate } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, latest, open, until, workerCount, workersIn } from '../support/pools.js';
import { solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

describe('changing limits', () => {
  const pools: { terminate(): Promise<void> }[] = [];

  beforeEach(() => {
    vi.useFakeTimers({ now: 0, toFake: ['Date', 'setTimeout', 'setInterval', 'clearInterval'] });
  });
  afterEach(async () => {
    try {
      await settled(...pools.splice(0).map((pool) => pool.terminate()));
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
      await wait(ms);
      log.running--;
      return n;
    };
    const setup = (): Promise<void> => {
      log.setups.push(Date.now());
      return wait(10);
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
      expect(await passUntil(results)).toEqual(numbers(200));
      await settled(pool.close());
      expect([log.begun.length, latest(pool.status$).lostWorkers, log.teardowns]).toEqual([200, 0, log.setups.length]);
    });

    it('applies the last of several sizes while workers start, and waitUntilReady() waits for it', async () => {
      const { pool } = open({ size: 4 });
      for (const size of [1, 8, 2]) pool.resize(size);
      await pass(100);
      expect(workerCount(pool)).toBe(2);
      pool.resize(5);
      const states = pool.waitUntilReady().then(() => latest(pool.status$).workers.map(({ state }) => state));
      expect(await passUntil(states)).toEqual(new Array(5).fill('idle'));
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
      const outcomes = await passUntil(Promise.allSettled(numbers(3).map((n) => pool.run(n))));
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
      await settled(first);
      run$.setRate({ limit: 8, interval: 60_000 });
      await settled(all(run$));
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
      expect(await passUntil(results)).toEqual(numbers(200));
      expect(log.begun).toHaveLength(200);
    });

    it('rejects an invalid rate', () => {
      expect(() => open({ size: 1 }).pool.setRate({ limit: 0, interval: 1 })).toThrow(/rate.limit must be .* got 0/);
    });
  });

  describe.each([
    ['rate', { rate: { limit: 2, interval: 1_000 } }, {}],
    ['perKey.rate', {}, { key: () => 'a', perKey: { concurrency: 20, rate: { limit: 2, interval: 1_000 } } }],
  ])('%s counts attempts when they start', (_, poolOptions, streamOptions) => {
    /** Returns when six tasks start if worker 1 can begin none for 3.5 s after its first. */
    async function startsBesideBlockedWorker(size: number): Promise<number[]> {
      const starts: number[] = [];
      let hasBlocked = false;
      const worker = inlineWorker(
        async () => {
          starts.push(Date.now());
          await wait(10_000);
        },
        {
          onBroadcast() {
            if (hasBlocked) return undefined;
            hasBlocked = true;
            return wait(3_500);
          },
        },
      );
      const pool = createPool(worker, { size, concurrencyPerWorker: 20, ...poolOptions });
      pools.push(pool);
      const results = all(pullFrom(numbers(6)).pipe(solveWith(pool, streamOptions)));
      await pass(1);
      pool.broadcast('block');
      await pass(15_000);
      expect(await results).toHaveLength(6);
      return starts;
    }

    it('so a worker that was blocked causes no burst', async () => {
      expect(await startsBesideBlockedWorker(1)).toEqual([0, 0, 3_501, 3_501, 4_501, 4_501]);
    });

    it('and other workers take over the starts that a blocked worker holds', async () => {
      const starts = await startsBesideBlockedWorker(2);
      expect(starts.map((at) => Math.floor(at / 1_000))).toEqual([0, 0, 1, 1, 2, 2]);
    });
  });

  it('counts an attempt against the rate if its worker is lost before it has reported the start', async () => {
    const starts: number[] = [];
    const faults = [{ worker: 1, direction: 'from-worker', frame: 2, do: 'crash' }] as const;
    const worker = inlineWorker((_: number) => void starts.push(Date.now()), {}, { faults });
    const pool = createPool(worker, { size: 1, rate: { limit: 1, interval: 1_000 } });
    pools.push(pool);
    await settled(pool.run(0));
    expect(latest(pool.status$).lostWorkers).toBe(1);
    expect(starts.at(-1)).toBeGreaterThanOrEqual(1_000);
  });

  it('with idleTimeout: Infinity, a pool grows and never shrinks', async () => {
    const { pool } = open({ size: { min: 0, max: 3 }, idleTimeout: Number.POSITIVE_INFINITY });
    await settled(solveAll(pool, numbers(3)));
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
      await settled(solveAll(pool, numbers(240)));
      const counts = [1, 2, 3, 4].map((id) => log.begun.filter(({ workerId }) => workerId === id).length);
      expect(new Set(counts).size).toBe(4);
      expect(Math.max(...counts)).toBeLessThanOrEqual(50);
    });
  });
});

describe('pausing and rate limits', () => {
  expectNothingLeftBehind();

  it('pause() lets running tasks finish, dispatches no more, and stops unneeded workers', async () => {
    const pool = open({ size: { min: 0, max: 2 }, idleTimeout: 20 });
    const held = gate();
    const running = pool.run({ do: 'gate', gate: held.cells, value: 'ended' });
    await held.arrived(1);
    pool.pause();
    const waiting = pool.run({ do: 'echo', value: 'waited' });
    held.open();
    expect(await running).toBe('ended');
    await until(pool.quorum$, (quorum) => workersIn(quorum, 'starting', 'idle', 'busy', 'stopping').length === 0);
    expect(latest(pool.status$)).toMatchObject({ paused: true, queued: 1, inFlight: 0 });
    pool.resume();
    expect(await waiting).toBe('waited');
    await closed(pool);
  });

  it('close() of a paused pool finishes the accepted tasks', async () => {
    const pool = openInline();
    pool.pause();
    const results = all(solveOn(pool, echoes(50)));
    const call = pool.run({ do: 'echo', value: 1 });
    // The number of tasks pulled per turn depends on the clock, and tasks that were not pulled are not accepted.
    await until(pool.status$, ({ pulled }) => pulled === 51);
    await closed(pool);
    expect(await call).toBe(1);
    expect(await results).toHaveLength(50);
  });

  it('a pool that waits for its rate ends when it is terminated', async () => {
    const pool = openInline({ rate: { limit: 1, interval: 1_000_000 } });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    const waiting = expect(pool.run({ do: 'echo', value: 2 })).rejects.toBe('enough');
    await pool.terminate('enough');
    await waiting;
  });
});

describe('the capacity of the queue', () => {
  const STEP_MS = 1_000;
  const range = (count: number) => [...Array(count).keys()];
  const elapsedSteps = () => Math.round(Date.now() / STEP_MS);

  it.each([
    { size: 8, concurrencyPerWorker: 1, queueCapacity: 1 },
    { size: 2, concurrencyPerWorker: 600 },
  ])('all slots are used with %j', (options) =>
    inVirtualTime(async () => {
      const scheduler = range(options.size * options.concurrencyPerWorker);
      await all(workerPool({ ...options, scheduler, worker: inlineWorker((_: number) => wait(STEP_MS)) }));
      expect(elapsedSteps()).toBe(1);
    }),
  );

  it('slow generators leave capacity for the other workers', () =>
    inVirtualTime(async () => {
      const starts: number[] = [];
      async function* scheduler() {
        for (const task of range(8)) yield await wait(10).then(() => task);
      }
      const worker = inlineWorker(async function* (task: number) {
        starts.push(elapsedSteps());
        yield task;
        await wait(STEP_MS);
      });
      await all(workerPool({ scheduler, worker, size: 8, queueCapacity: 1 }));
      expect(starts).toEqual(Array(8).fill(0));
    }));

  it('a short queue does not limit processConcurrency', () =>
    inVirtualTime(async () => {
      const worker = inlineWorker((task: number) => task);
      const options = { size: 1, queueCapacity: 1, processConcurrency: 20, processResult: () => wait(STEP_MS) };
      await all(workerPool({ ...options, scheduler: range(20), worker }));
      expect(elapsedSteps()).toBe(1);
    }));
});
