import { createPool, type Pool, type PoolObservable, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Solve } from 'rearguard/worker';
import { NEVER } from 'rxjs';
import { afterEach, describe, expect, test } from 'vitest';
import { settled } from '../scheduler/settled.js';
import { withFrozenClock } from '../support/frozen-clock.js';
import { all, expectConservation, latest, until } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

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
    expect({ begun, results, paused: latest(pool.status$).paused }).toEqual({ begun: [1], results: [1], paused: true });
    pool.resume();
    await releaseTasks();
    await over;
    expect(results).toEqual([1, 2, 3]);
    expect(latest(pool.status$).paused).toBe(false);
  });

  test('is reported by status$', async () => {
    const { pool } = held();
    const notified = until(pool.status$, ({ paused }) => paused);
    pool.pause();
    expect(await notified).toMatchObject({ phase: 'running', paused: true });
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
