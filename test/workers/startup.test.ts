import { Worker } from 'node:worker_threads';
import { type CreatePoolOptions, createPool, fromThread, PoolClosedError, SpawnError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { pass, passUntil, settled, wait } from '../support/fake-time.js';
import { gate, sharedCells } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import {
  all,
  anyWorker,
  closed,
  echoes,
  expectConservation,
  expectEnd,
  fixture,
  latest,
  open,
  runPool,
  type TestTask,
  typedFixture,
  until,
  workerCount,
} from '../support/pools.js';
import { outcomesOn, solveAll, solveOn } from '../support/solve-on.js';
import { normalizeStartTimeout } from '../support/start-timeout.js';
import { holdTimeLimitsWhile } from '../support/time-limits.js';
import { waitFor } from '../support/wait-for.js';
import { warnings } from '../support/warnings.js';

describe('failures at startup', () => {
  expectNothingLeftBehind();

  const tasks = [{ do: 'echo', value: 1 }];

  it('ends with the real cause when the worker file throws at the top level', async () => {
    const worker = fixture('startup/throws-at-start.worker.mjs');
    const cause = { message: 'broken at the top' };
    const { failure } = await runPool(tasks, { worker });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect(failure?.error).toMatchObject({ name: 'SpawnError', message: expect.stringContaining(worker.href), cause });
  });

  it('suggests checking the syntax, because Node does not name the file', async () => {
    const { failure } = await runPool(tasks, { worker: fixture('startup/syntax-error.worker.mjs') });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect(failure?.error).toMatchObject({ cause: { name: 'SyntaxError' } });
    expect((failure?.error as Error | undefined)?.message).toContain(
      `while loading ${fixture('startup/syntax-error.worker.mjs').href}, or a file that it imports: \`node --check\` shows the line`,
    );
  });

  const forgotten = fixture('startup/forgets-to-expose.worker.mjs');

  it('suggests calling exposeSolver if the file ends without doing so', async () => {
    const { failure } = await runPool(tasks, { worker: forgotten });
    expect((failure?.error as Error | undefined)?.message).toContain(
      `ended before it was ready (exit code 0): does ${forgotten.href} call exposeSolver?`,
    );
  });

  it('gives the same hint for a worker from a factory and for a scheduler', async () => {
    const { failure } = await runPool(tasks, { worker: () => new Worker(forgotten) });
    expect((failure?.error as Error | undefined)?.message).toContain('does the worker script call exposeSolver?');
    const { failure: ofScheduler } = await runPool(fromThread<TestTask>(forgotten));
    expect((ofScheduler?.error as Error | undefined)?.message).toContain(
      `does ${forgotten.href} call exposeScheduler?`,
    );
  });

  it('reports a worker file that exits before it is ready', async () => {
    const { failure } = await runPool(tasks, { worker: fixture('startup/exits-at-start.worker.mjs') });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect((failure?.error as Error | undefined)?.message).toContain('exited with code 9');
  });

  it('ends with the error of setup, its code included', async () => {
    const { failure } = await runPool(tasks, { workerData: { failSetup: true } });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect(failure?.error).toMatchObject({ cause: { message: 'no database', code: 'E_SETUP' } });
  });

  it.each([
    ['setup never ends', { workerData: { hangSetup: true } }, ''],
    [
      'the file exposes no solver',
      { worker: fixture('startup/exposes-nothing.worker.mjs') },
      `: is ${fixture('startup/exposes-nothing.worker.mjs').href} slow to load or stuck in a top-level await, or does it not call exposeSolver?`,
    ],
  ])('fails after startTimeout when %s', async (_, options, why) => {
    const { failure } = await runPool(tasks, { size: 1, startTimeout: 150, ...options });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect(normalizeStartTimeout(failure?.error)).toContain(`was not ready within 150 ms (startTimeout)${why}`);
  });

  it('ends with what the factory threw', async () => {
    const worker = (): Worker => {
      throw new Error('no worker today');
    };
    const { failure } = await runPool(tasks, { worker });
    expect(failure?.error).toMatchObject({ name: 'SpawnError', cause: { message: 'no worker today' } });
  });

  it('ends with a clear error when the factory returns something else', async () => {
    const { failure } = await runPool(tasks, { worker: (() => 42) as never });
    expect(failure?.error).toMatchObject({
      name: 'SpawnError',
      cause: { message: 'the worker factory must return a Worker of node:worker_threads: got 42' },
    });
  });

  it('rejects every call on an open pool that cannot start, including later calls', async () => {
    const pool = createPool(typedFixture<number, number>('no-such.worker.mjs'), { size: 2 });
    await expect(pool.run(1)).rejects.toBeInstanceOf(SpawnError);
    await expect(pool.run(2)).rejects.toBeInstanceOf(SpawnError);
    await pool.close();
  });

  it.each([1, 2])('ends when the factory returns the same worker again, with size %i', async (size) => {
    const warm = new Worker(anyWorker);
    const { failure } = await runPool(tasks, { worker: () => warm, size, startTimeout: 2_000 });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect((failure?.error as Error | undefined)?.message).toContain('must create a new worker each time');
  });
});

describe('a partial startup', () => {
  expectNothingLeftBehind();

  /** Opens a pool of two whose first worker starts normally and whose other workers do not. */
  function openPartlyBroken(file: URL, options = {}) {
    let started = 0;
    const create = () => new Worker(started++ === 0 ? anyWorker : file);
    return createPool(create, { size: 2, ...options });
  }

  it.each([
    ['is missing', 'no-such.worker.mjs'],
    ['exits at the top level', 'startup/exits-at-start.worker.mjs'],
  ])('continues with one worker when the file of the other %s', async (_, file) => {
    const pool = openPartlyBroken(fixture(file));
    await until(pool.status$, ({ lostWorkers }) => lostWorkers >= 3);
    const outcomes = await all(outcomesOn(pool, echoes(60)));
    for (const outcome of outcomes) expect(outcome).toMatchObject({ status: 'done', workerId: 1, attempts: 1 });
    expect(outcomes).toHaveLength(60);
    expect(await closed(pool)).toMatchObject({ phase: 'stopped', done: 60 });
  });

  it('continues with one worker when the setup of the other never ends', async () => {
    const held = gate();
    const never = { do: 'gate', gate: held.cells };
    const setups = { 2: never, 3: never, 4: never };
    // The limit applies only after one worker is ready, so only the other can miss it.
    let canExpire = false;
    holdTimeLimitsWhile(() => !canExpire);
    const pool = open({ startTimeout: 100, workerData: { counter: sharedCells(1), setups } });
    await pool.run({ do: 'echo', value: 1 });
    canExpire = true;
    await until(pool.status$, ({ lostWorkers }) => lostWorkers > 0);
    expect(await all(solveOn(pool, echoes(20)))).toHaveLength(20);
    held.open();
    expect(await closed(pool)).toMatchObject({ done: 21 });
  });

  it('reaches full size if some workers start only on the second or third attempt', async () => {
    const held = gate();
    const counter = sharedCells(1);
    const fails = { do: 'throw', message: 'no connection' };
    const pool = open({ size: 2, workerData: { counter, setups: { 1: fails, 2: fails } } });
    await until(pool.status$, ({ workers }) => workers.filter(({ state }) => state === 'idle').length === 2);
    const calls = ['one', 'two'].map((value) => pool.run({ do: 'gate', gate: held.cells, value }));
    await held.arrived(2);
    held.open();
    expect(await Promise.all(calls)).toEqual(['one', 'two']);
    expect(await closed(pool)).toMatchObject({ lostWorkers: 2 });
  });

  it('errors with the real cause once the last worker is lost and no other can be started', async () => {
    const pool = openPartlyBroken(fixture('startup/throws-at-start.worker.mjs'));
    await until(pool.status$, ({ lostWorkers }) => lostWorkers >= 3);
    const error = await pool.run({ do: 'exit', code: 1 }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(SpawnError);
    expect(error).toMatchObject({ cause: { message: 'broken at the top' } });
    await expect(pool.run({ do: 'echo', value: 1 })).rejects.toBeInstanceOf(SpawnError);
    await pool.close();
    expect(await expectEnd(pool)).toMatchObject({ phase: 'stopped', done: 0, cancelled: 2 });
  });
});

describe('when workers fail to start', () => {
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

  const pools: { terminate(): Promise<void> }[] = [];
  let warned: ReturnType<typeof warnings>;

  beforeEach(() => {
    vi.useFakeTimers({ now: 0, toFake: ['Date', 'setTimeout', 'setInterval', 'clearInterval'] });
    warned = warnings();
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

  function open(db: ReturnType<typeof database>, options: CreatePoolOptions = {}) {
    const pool = createPool(
      inlineWorker((n: number) => n * 2, { setup: db.setup }),
      { size: 3, ...options },
    );
    pools.push(pool);
    return pool;
  }

  it('continues with one worker that is still starting when the other fails', async () => {
    let started = 0;
    const setup = async () => void (await (started++ === 0 ? wait(1_500) : Promise.reject(new Error('no database'))));
    const pool = open({ ...database(), setup }, { size: 2 });
    const results = Promise.all([pool.run(1), pool.run(2)]).catch((error: unknown) => error);
    await pass(20_000);
    expect(pool.status.lostWorkers).toBeGreaterThan(0);
    expect(await results).toEqual([2, 4]);
  });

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
      expect(await passUntil(pool.run(4, { key: 'a' }))).toEqual(8);
      expect(warned).toEqual([[expect.stringMatching(/short of workers.*no database/), expect.anything()]]);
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
    expect(await passUntil(loop(100))).toEqual(2);
  });

  it('a call in a paused pool keeps waiting', async () => {
    const db = database(false);
    const [pool, paused] = [open(db), open(db)];
    paused.pause();
    const calls = [paused.run(2), solveAll(paused, [3])];
    await settled(pool.run(0), paused.waitUntilReady());
    db.isUp = true;
    await pass(10_000);
    paused.resume();
    expect(await passUntil(Promise.allSettled(calls))).toMatchObject([{ value: 4 }, { value: [6] }]);
  });

  it('a partially started pool is ready, warns for each outage, and returns to full size', async () => {
    const db = Object.assign(database(), { room: 1 });
    const pool = open(db);
    await settled(pool.waitUntilReady());
    expect([workerCount(pool), warned.length]).toEqual([1, 1]);
    db.room = 2;
    await pass(11_000);
    expect(workerCount(pool)).toBe(3);
    pool.resize(4);
    await pass(7_000);
    expect([workerCount(pool), warned.length]).toEqual([3, 2]);
  });

  it('streams and waitUntilReady() survive a short outage, and fail after a long one', async () => {
    const db = database(false);
    const pool = open(db, { recycle });
    setTimeout(() => Object.assign(db, { isUp: true }), 500);
    expect(await passUntil(Promise.allSettled([pool.waitUntilReady(), solveAll(pool, [1, 2])]))).toMatchObject([
      { status: 'fulfilled' },
      { value: [2, 4] },
    ]);
    const quiet$ = new Subject<number>();
    const quiet = all(solveOn(pool, quiet$));
    db.isUp = false;
    const from = Date.now();
    expect(await passUntil(Promise.allSettled([solveAll(pool, [1, 2, 3, 4, 5, 6])]))).toMatchObject([refused]);
    expect(Date.now() - from).toBeGreaterThanOrEqual(5_000);
    expect(await passUntil(Promise.allSettled([pool.waitUntilReady()]))).toMatchObject([refused]);
    db.isUp = true;
    await pass(5_000);
    quiet$.next(7);
    quiet$.complete();
    expect(await passUntil(quiet)).toEqual([14]);
  });

  it('a stream ends although workers keep starting, if they never begin a task', async () => {
    const onBroadcast = () => wait(1_500).then(() => Promise.reject(new Error('no database')));
    const pool = createPool(
      inlineWorker((n: number) => n, { onBroadcast }),
      { size: 1 },
    );
    pools.push(pool);
    pool.broadcast('connect');
    expect(await passUntil(Promise.allSettled([solveAll(pool, [1])]))).toMatchObject([refused]);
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
    expect(await passUntil(Promise.allSettled([all(run$)]))).toMatchObject([outcome]);
    await pass(ms);
  });

  it('a run whose setup has never succeeded fails after three attempts', async () => {
    const db = database(false);
    const run$ = workerPool({ scheduler: [1], worker: inlineWorker((n: number) => n, { setup: db.setup }), size: 1 });
    expect(await passUntil(Promise.allSettled([all(run$)]))).toMatchObject([refused]);
    expect([db.tries.length, warned.length]).toEqual([3, 0]);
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
    expect(await passUntil(Promise.allSettled([pool.close()]))).toMatchObject([{ status: 'fulfilled' }]);
    expect(await call).toBeInstanceOf(SpawnError);
  });
});

describe('recovery', () => {
  expectNothingLeftBehind();

  it('rejects waitUntilReady() immediately and permanently if the worker file is missing', async () => {
    const pool = createPool(fixture('no-such.worker.mjs'), { size: 1 });
    await expect(pool.waitUntilReady()).rejects.toBeInstanceOf(SpawnError);
    await expect(pool.waitUntilReady()).rejects.toBeInstanceOf(SpawnError);
    await pool.close();
  });

  it('warns once of a limit below the size of a fresh worker', async () => {
    const warned = warnings();
    const pool = open({ recycle: { maxHeapMb: 0.5 } });
    await pool.waitUntilReady();
    expect(warned.map(([message]) => message)).toEqual([
      expect.stringMatching(/maxHeapMb is 0.5, but a fresh worker uses \d+ MiB/),
    ]);
    await closed(pool);
  });
});

describe('a setup that opens a pool', () => {
  const worker = fixture('startup/opens-pool.worker.mjs');

  it.each(['thread', 'process'] as const)('fails in a %s if that pool has the same file', async (isolation) => {
    warnings();
    const pool = createPool(worker, { size: 1, isolation, workerData: { worker: 'own', isolation } });
    await expect(pool.run(0)).rejects.toThrow('would recurse forever');
    await pool.terminate().catch(() => undefined);
  });

  it.each([
    ['thread', 'relay'],
    ['process', 'relay'],
    ['thread', 'factory'],
  ] as const)('gets a warning in a %s if it reaches its own file through a %s', async (isolation, kind) => {
    const env = { ...process.env, NODE_NO_WARNINGS: '1' };
    const pool = createPool(worker, { size: 1, isolation, env, workerData: { worker: kind, isolation } });
    expect(await pool.run('warning')).toContain('would recurse forever');
    await pool.terminate().catch(() => undefined);
  });

  it('is reported if it opens a pool of its own file after it has returned', async () => {
    const warned = warnings();
    const pool = createPool(worker, { size: 1, workerData: { worker: 'own', isLate: true } });
    await waitFor(() => expect(warned.join()).toContain('would recurse forever'));
    await pool.terminate().catch(() => undefined);
  });

  it('may use another file', async () => {
    const pool = createPool(worker, { size: 1, workerData: { worker: 'other' } });
    expect(await pool.run(4)).toBe(5);
    await pool.close();
  });
});
