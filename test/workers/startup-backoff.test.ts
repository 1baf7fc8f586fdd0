import { type CreatePoolOptions, createPool, PoolClosedError, SpawnError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { pass, settle, sleep } from '../support/fake-time.js';
import { all, expectConservation, latest, workerCount } from '../support/pools.js';
import { solveAll, solveOn } from '../support/solve-on.js';
import { warnings } from '../support/warnings.js';

/** A database to which workers connect in `setup`. */
function database(isUp = true) {
  const db = {
    isUp,
    /** The number of further connections that it accepts. */
    room: Number.POSITIVE_INFINITY,
    hangs: false,
    tries: [] as number[],
    setup(): Promise<void> | undefined {
      db.tries.push(Date.now());
      if (db.hangs) return new Promise(() => undefined);
      if (!db.isUp || db.room === 0) throw new Error('no database');
      db.room--;
      return undefined;
    },
  };
  return db;
}

const refused = { status: 'rejected', reason: { name: 'SpawnError', cause: { message: 'no database' } } };
/** Each task needs a new worker, so an outage takes effect immediately. */
const recycle = { maxTasks: 1 };

describe('when workers fail to start', () => {
  const pools: { terminate(): Promise<void> }[] = [];
  let notified: ReturnType<typeof warnings>;

  beforeEach(() => {
    vi.useFakeTimers({ now: 0, toFake: ['Date', 'setTimeout', 'setInterval', 'clearInterval'] });
    notified = warnings();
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

  function open(db: ReturnType<typeof database>, options: CreatePoolOptions = {}) {
    const pool = createPool(
      inlineWorker((n: number) => n * 2, { setup: db.setup }),
      { size: 3, ...options },
    );
    pools.push(pool);
    return pool;
  }

  it.each([3, { min: 0, max: 3 }])(
    'calls fail fast, one worker is tried at a time, and the pool recovers: size %o',
    async (size) => {
      const db = database(false);
      const pool = open(db, { size, idleTimeout: 50 });
      const first = Promise.allSettled([pool.run(1), pool.run(2, { key: 'a' }), pool.run(3, { key: 'a' })]);
      await pass(60_000);
      expect(await first).toMatchObject([refused, refused, refused]);
      const waits = db.tries
        .slice(-8)
        .map((at, i, list) => at - (list[i - 1] ?? at))
        .slice(1);
      expect(waits.filter((ms) => ms < 2_500 || ms > 5_000)).toEqual([]);
      expect(new Set(waits).size).toBe(waits.length);
      const later = Promise.allSettled([pool.run(1)]);
      await pass(250);
      expect(latest(pool.status$)).toMatchObject({ phase: 'running', cancelled: 4 });
      expect(await later).toMatchObject([refused]);
      db.isUp = true;
      await pass(5_100);
      expect(workerCount(pool)).toBe(size === 3 ? 3 : 0);
      expect(await settle('a call', [pool.run(4, { key: 'a' })])).toMatchObject([{ value: 8 }]);
      expect(notified).toEqual([[expect.stringMatching(/short of workers.*no database/), expect.anything()]]);
      expectConservation(latest(pool.status$));
    },
  );

  it('a size that was set during the outage applies after it', async () => {
    const db = database(false);
    const pool = open(db);
    await pass(1_000);
    pool.resize(5);
    db.isUp = true;
    await pass(5_000);
    expect(workerCount(pool)).toBe(5);
  });

  it('a loop that retries immediately lets the pool recover', async () => {
    const db = database(false);
    const pool = open(db);
    setTimeout(() => Object.assign(db, { isUp: true }), 2_000);
    const loop = async (left: number): Promise<number> =>
      pool.run(1).catch((error) => (left > 0 ? loop(left - 1) : Promise.reject(error)));
    expect(await settle('the loop ends', [loop(100)])).toMatchObject([{ value: 2 }]);
  });

  it('a call in a paused pool keeps waiting', async () => {
    const db = database(false);
    const [pool, paused] = [open(db), open(db)];
    paused.pause();
    const calls = [paused.run(2), solveAll(paused, [3])];
    await settle<unknown>('another call', [pool.run(0), paused.waitUntilReady()]);
    db.isUp = true;
    await pass(10_000);
    paused.resume();
    expect(await settle<unknown>('the calls', calls)).toMatchObject([{ value: 4 }, { value: [6] }]);
  });

  it('a partially started pool is ready, warns for each outage, and returns to full size', async () => {
    const db = Object.assign(database(), { room: 1 });
    const pool = open(db);
    await settle('ready', [pool.waitUntilReady()]);
    expect([workerCount(pool), notified.length]).toEqual([1, 1]);
    db.room = 2;
    await pass(11_000);
    expect(workerCount(pool)).toBe(3);
    pool.resize(4);
    await pass(7_000);
    expect([workerCount(pool), notified.length]).toEqual([3, 2]);
  });

  it('streams and waitUntilReady() survive a short outage, and fail after a long one', async () => {
    const db = database(false);
    const pool = open(db, { recycle });
    setTimeout(() => Object.assign(db, { isUp: true }), 500);
    expect(await settle<unknown>('both', [pool.waitUntilReady(), solveAll(pool, [1, 2])])).toMatchObject([
      { status: 'fulfilled' },
      { value: [2, 4] },
    ]);
    const quiet$ = new Subject<number>();
    const quiet = all(solveOn(pool, quiet$));
    db.isUp = false;
    const from = Date.now();
    expect(await settle('the stream', [solveAll(pool, [1, 2, 3, 4, 5, 6])])).toMatchObject([refused]);
    expect(Date.now() - from).toBeGreaterThanOrEqual(5_000);
    expect(await settle('ready', [pool.waitUntilReady()])).toMatchObject([refused]);
    db.isUp = true;
    await pass(5_000);
    quiet$.next(7);
    quiet$.complete();
    expect(await settle('the stream without tasks', [quiet])).toMatchObject([{ value: [14] }]);
  });

  it('a stream ends although workers keep starting, if they never begin a task', async () => {
    const onBroadcast = () => sleep(1_500).then(() => Promise.reject(new Error('no database')));
    const pool = createPool(
      inlineWorker((n: number) => n, { onBroadcast }),
      { size: 1 },
    );
    pools.push(pool);
    pool.broadcast('connect');
    expect(await settle('the stream', [solveAll(pool, [1])])).toMatchObject([refused]);
  });

  it.each([
    [500, { value: [2, 4, 6] }],
    [60_000, refused],
  ])('a run with previously healthy workers encounters an outage of %i ms', async (ms, outcome) => {
    const db = database();
    const solve = (n: number): number => {
      db.isUp = n > 1;
      if (n === 1) setTimeout(() => Object.assign(db, { isUp: true }), ms);
      return n * 2;
    };
    const run$ = workerPool({
      scheduler: [1, 2, 3],
      worker: inlineWorker(solve, { setup: db.setup }),
      size: 1,
      recycle,
    });
    expect(await settle('the run', [all(run$)])).toMatchObject([outcome]);
    await pass(ms);
  });

  it('a run whose setup has never succeeded fails after three attempts', async () => {
    const db = database(false);
    const run$ = workerPool({ scheduler: [1], worker: inlineWorker((n: number) => n, { setup: db.setup }), size: 1 });
    expect(await settle('the run', [all(run$)])).toMatchObject([refused]);
    expect([db.tries.length, notified.length]).toEqual([3, 0]);
  });

  it.each([false, true])(
    'close waits for neither the backoff nor a probe, and settles waitUntilReady(): probe hangs %s',
    async (hangs) => {
      const db = database(false);
      const pool = open(db);
      const ready = pool.waitUntilReady();
      await pass(1_000);
      db.hangs = hangs;
      await pass(3_500);
      void pool.close();
      await pass(10);
      expect(latest(pool.status$).phase).toBe('stopped');
      await expect(ready).rejects.toBeInstanceOf(PoolClosedError);
    },
  );

  it('close settles the queued calls', async () => {
    const pool = open(database(false));
    const call = pool.run(1).catch((error) => error);
    expect(await settle('close', [pool.close()])).toMatchObject([{ status: 'fulfilled' }]);
    expect(await call).toBeInstanceOf(SpawnError);
  });
});
