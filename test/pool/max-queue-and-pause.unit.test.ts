import {
  type CreatePoolOptions,
  createPool,
  type Pool,
  type PoolObservable,
  QueueFullError,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Solve } from 'rearguard/worker';
import { NEVER } from 'rxjs';
import { afterEach, describe, expect, test } from 'vitest';
import { settled } from '../scheduler/settled.js';
import { withFrozenClock } from '../support/fake-time.js';
import { all, expectConservation, latest, until, workerCount } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

describe('a bounded queue', () => {
  /** A pool on this thread whose tasks run until `finish` is called. */
  function held(options: CreatePoolOptions) {
    const running: (() => void)[] = [];
    const pool = createPool(
      inlineWorker<number, number>((n) => new Promise((resolve) => running.push(() => resolve(n)))),
      options,
    );
    const finish = async (count = running.length): Promise<void> => {
      for (const end of running.splice(0, count)) end();
      await settled();
    };
    pools.push(pool);
    return { pool, finish };
  }
  const pools: { terminate(): Promise<void> }[] = [];
  afterEach(async () => {
    for (const pool of pools.splice(0)) await pool.terminate();
  });

  const reported = (promise: Promise<unknown>, name: string, log: string[]): unknown =>
    promise.then(() => log.push(name)).catch((error: Error) => log.push(`${name} ${error.name}`));

  describe('maxQueue', () => {
    test('rejects a call when the queue is full, and accepts one as soon as there is capacity', async () => {
      const { pool, finish } = held({ size: 2, maxQueue: 1 });
      const calls = [pool.run(1), pool.run(2), pool.run(3)];
      const refused = pool.run(4);
      await expect(refused).rejects.toThrow(QueueFullError);
      await expect(refused).rejects.toMatchObject({ limit: 1, message: expect.stringContaining('maxQueue') });
      await finish(1);
      calls.push(pool.run(5));
      await finish();
      await finish();
      expect(await Promise.all(calls)).toEqual([1, 2, 3, 5]);
    });

    test('0 allows only calls that can begin immediately', async () => {
      const { pool, finish } = held({ size: 1, maxQueue: 0 });
      const first = pool.run(1);
      await expect(pool.run(2)).rejects.toThrow(QueueFullError);
      await finish();
      expect(await first).toBe(1);
    });

    test('does not count tasks of streams', async () => {
      const { pool, finish } = held({ size: 1, maxQueue: 0 });
      solveOn(pool, [1, 2, 3]).subscribe();
      await settled();
      const call = pool.run(4);
      for (let turn = 0; turn < 4; turn++) await finish();
      expect(await call).toBe(4);
    });

    test('is rejected where no calls are made', () => {
      expect(() => held({ maxQueue: -1 })).toThrow('maxQueue must be a non-negative integer: got -1');
    });
  });

  describe('waitForCapacity()', () => {
    test('admits callers one at a time, in order, and rejects none of their calls', async () => {
      const { pool, finish } = held({ size: 1, maxQueue: 1 });
      const log: string[] = [];
      const calls = [1, 2, 3, 4, 5].map(async (n) => {
        await pool.waitForCapacity();
        log.push(`called ${n}`);
        return pool.run(n);
      });
      await settled();
      expect(log).toEqual(['called 1', 'called 2']);
      await finish(1);
      expect(log).toEqual(['called 1', 'called 2', 'called 3']);
      for (let turn = 0; turn < 4; turn++) await finish();
      expect(await Promise.all(calls)).toEqual([1, 2, 3, 4, 5]);
    });

    test('passes unused capacity to the next caller', async () => {
      const { pool, finish } = held({ size: 1, maxQueue: 0 });
      const log: string[] = [];
      void pool.run(1);
      const first = reported(pool.waitForCapacity(), 'first', log);
      const second = reported(pool.waitForCapacity(), 'second', log);
      await settled();
      expect(log).toEqual([]);
      void finish();
      await first;
      expect(log).toEqual(['first']);
      await second;
    });

    test('resolves immediately without maxQueue, and in a closed pool', async () => {
      const { pool, finish } = held({ size: 1, maxQueue: 0 });
      const call = pool.run(1);
      const room = pool.waitForCapacity();
      const closed = pool.close();
      await room;
      await settled();
      await finish();
      await Promise.all([call, closed, pool.waitForCapacity(), held({ size: 1 }).pool.waitForCapacity()]);
    });
  });

  describe('onIdle()', () => {
    test('waits for calls and for streams, and for tasks that were cancelled but still run', async () => {
      const { pool, finish } = held({ size: 1 });
      const log: string[] = [];
      await pool.onIdle();
      void pool.run(1);
      reported(pool.onIdle(), 'calls', log);
      await settled();
      expect(log).toEqual([]);
      await finish();
      expect(log).toEqual(['calls']);

      const stream = solveOn(pool, [1, 2]).subscribe();
      reported(pool.onIdle(), 'stream', log);
      await finish();
      stream.unsubscribe();
      await settled();
      expect(log).toEqual(['calls']);
      await finish();
      expect(log).toEqual(['calls', 'stream']);
    });

    const echoing = () => {
      const pool = createPool(inlineWorker<number, number>(Number), { size: 1 });
      pools.push(pool);
      return pool;
    };

    test.each([2, 10])('lets the handlers of finished calls go first, behind %i async functions', async (depth) => {
      const pool = echoing();
      let render = (page: number): Promise<number> => pool.run(page);
      for (let level = 0; level < depth; level++) {
        const inner = render;
        render = async (page) => inner(page);
      }
      const index: number[] = [];
      for (const page of [1, 2, 3]) void render(page).then((html) => index.push(html));
      await pool.onIdle();
      expect(index).toEqual([1, 2, 3]);
    });

    test('lets no request from the event loop in before it resolves', async () => {
      const pool = echoing();
      const log: string[] = [];
      const request = pool
        .run(1)
        .then(() => new Promise((arrived) => setImmediate(() => arrived(log.push('request')))));
      await Promise.all([request, reported(pool.onIdle(), 'idle', log)]);
      expect(log).toEqual(['idle', 'request']);
    });
  });

  test('the status has the current numbers of workers and queued tasks', async () => {
    const { pool, finish } = held({ size: 2 });
    expect({ size: workerCount(pool), queued: latest(pool.status$).queued }).toEqual({ size: 2, queued: 0 });
    const calls = Promise.all([1, 2, 3, 4, 5].map((n) => pool.run(n)));
    await settled();
    expect(latest(pool.status$).queued).toBeGreaterThan(0);
    for (let turn = 0; turn < 5; turn++) await finish();
    await calls;
    await pool.close();
    expect({
      size: workerCount(pool),
      queued: latest(pool.status$).queued,
      busy: latest(pool.status$).utilization,
    }).toEqual({ size: 0, queued: 0, busy: 0 });
  });
});

describe('pausing', () => {
  const pools: Pool<number, number>[] = [];

  /** Creates a pool on this thread whose tasks wait until the test releases them. Records the tasks that have started. */
  function held(options = {}) {
    const begun: number[] = [];
    const waiting: (() => void)[] = [];
    const solve: Solve<number, number> = (n, { signal }) => {
      begun.push(n);
      return new Promise((resolve, reject) => {
        waiting.push(() => resolve(n));
        signal.addEventListener('abort', () => reject(signal.reason));
      });
    };
    const pool = createPool(inlineWorker(solve), { size: 1, ...options });
    pools.push(pool);
    /** Releases the running tasks repeatedly. */
    const releaseTasks = async (): Promise<void> => {
      for (let turn = 0; turn < 5; turn++) {
        for (const go of waiting.splice(0)) go();
        await settled();
      }
    };
    return { pool, begun, releaseTasks };
  }

  afterEach(async () => {
    for (const pool of pools.splice(0)) await pool.terminate();
  });

  describe('pause()', () => {
    test('finishes and delivers running tasks, and starts no others until resume()', async () => {
      const { pool, begun, releaseTasks } = held();
      const results: number[] = [];
      const over = new Promise<void>((complete) => {
        solveOn(pool, [1, 2, 3]).subscribe({ next: (n) => results.push(n), complete });
      });
      await settled();
      pool.pause();
      pool.pause();
      await releaseTasks();
      expect({ begun, results, paused: latest(pool.status$).paused }).toEqual({
        begun: [1],
        results: [1],
        paused: true,
      });
      pool.resume();
      await releaseTasks();
      await over;
      expect(results).toEqual([1, 2, 3]);
      expect(latest(pool.status$).paused).toBe(false);
    });

    test('is reported by status$', async () => {
      const { pool } = held();
      const pausedStatus = until(pool.status$, ({ paused }) => paused);
      pool.pause();
      expect(await pausedStatus).toMatchObject({ phase: 'running', paused: true });
    });

    test('pulls until the queue is full, and accepts calls', async () => {
      const { pool, begun, releaseTasks } = held({ queueCapacity: 3 });
      pool.pause();
      let pulled = 0;
      const endless$ = solveOn(pool, function* () {
        for (;;) yield pulled++;
      });
      const endless = withFrozenClock(() => endless$.subscribe());
      const call = pool.run(77);
      await settled();
      expect({ pulled, begun }).toEqual({ pulled: 4, begun: [] });
      endless.unsubscribe();
      pool.resume();
      await releaseTasks();
      expect(await call).toBe(77);
    });

    test('does not prevent cancellation', async () => {
      const { pool } = held();
      pool.pause();
      const abort = new AbortController();
      const waits = pool.run(1, { signal: abort.signal });
      abort.abort('enough');
      await expect(waits).rejects.toBe('enough');
      const stays = expect(pool.run(2)).rejects.toBe('over');
      await pool.terminate('over');
      await stays;
      expect(latest(pool.status$)).toMatchObject({ cancelled: 2, paused: false });
    });

    test('is ended by close(), which finishes what was accepted, and has no effect after it', async () => {
      const { pool, releaseTasks } = held();
      pool.pause();
      const call = pool.run(1);
      const closed = pool.close();
      pool.pause();
      await releaseTasks();
      expect(await call).toBe(1);
      await closed;
      expectConservation(latest(pool.status$));
    });

    test('starts no workers for paused tasks', async () => {
      const { pool, releaseTasks } = held({ size: { min: 0, max: 3 } });
      pool.pause();
      const calls = [1, 2].map((n) => pool.run(n));
      await settled();
      expect(latest(pool.status$).workers).toEqual([]);
      pool.resume();
      expect(latest(pool.status$).workers).toHaveLength(2);
      await releaseTasks();
      expect(await Promise.all(calls)).toEqual([1, 2]);
    });
  });

  describe('pause() of a workerPool', () => {
    const begun: number[] = [];
    const worker = inlineWorker((n: number) => {
      begun.push(n);
      return n;
    });
    const poolOf = (scheduler: () => Iterable<number>): PoolObservable<number> => {
      begun.length = 0;
      return workerPool({ scheduler, worker, size: 1 });
    };

    test('before the first subscriber holds the first task, and outlasts the end of the scheduler', async () => {
      const pool$ = poolOf(() => [1, 2, 3]);
      pool$.pause();
      expect(latest(pool$.status$)).toMatchObject({ phase: 'new', paused: true });
      const results = all(pool$);
      await settled();
      expect(latest(pool$.status$)).toMatchObject({ phase: 'draining', paused: true, queued: 3 });
      expect(begun).toEqual([]);
      pool$.resume();
      expect(await results).toEqual([1, 2, 3]);
    });

    test('is ended by drain()', async () => {
      const pool$ = poolOf(function* () {
        for (let n = 0; ; n++) yield n;
      });
      const results = all(pool$);
      pool$.pause();
      pool$.drain();
      expect((await results).length).toBe(latest(pool$.status$).pulled);
      expect(latest(pool$.status$).paused).toBe(false);
      // The next run does not start paused.
      const again = all(pool$);
      pool$.drain();
      expect(await again).toBeDefined();
    });

    test('is cleared by terminate(), and applies to the next run if none is active', async () => {
      const pool$ = workerPool({ scheduler: NEVER, worker, size: 1 });
      pool$.pause();
      await pool$.terminate();
      expect(latest(pool$.status$).paused).toBe(true);
      const over = expect(all(pool$)).rejects.toBe('over');
      await pool$.terminate('over');
      await over;
      expect(latest(pool$.status$).paused).toBe(false);
    });
  });
});
