import { createPool, type Pool, type PoolObservable, pullFrom, solveWith, withPayload, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { finalize, lastValueFrom, type Observable, take, toArray } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { OptionError, PoolClosedError } from '../../src/index.js';
import type { Solve } from '../../src/worker.js';
import { settled } from '../scheduler/settled.js';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { inlineSolver } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all } from '../support/pools.js';
import { iterateOn, outcomesOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf, useByteLimits } from '../support/stream-tuning.js';

describe('demand in virtual time', () => {
  const pools: Pool<never, unknown>[] = [];

  /** Creates a pool whose worker runs on this thread. */
  function pool<T, R>(solve: (task: T, context: { enqueue(task: T): void }) => R, options = {}): Pool<T, Awaited<R>> {
    const opened = createPool<T, Awaited<R>>(
      inlineWorker<T, Awaited<R>>((async (task, context) => solve(task, context)) as Solve<T, Awaited<R>>),
      {
        size: 2,
        ...options,
      },
    );
    pools.push(opened as never);
    return opened;
  }

  afterEach(async () => {
    for (const each of pools.splice(0)) await each.terminate();
  });

  /** Waits for `count` turns of the event loop. */
  async function turns(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await new Promise<void>((resolve) => setImmediate(resolve));
  }

  async function all<R>(results: AsyncIterable<R>): Promise<R[]> {
    const list: R[] = [];
    for await (const result of results) list.push(result);
    return list;
  }

  /** Creates a scheduler that records how many tasks were pulled and whether it was released. */
  function numbers(count = Number.POSITIVE_INFINITY) {
    const seen = { pulled: 0, released: 0 };
    function* scheduler() {
      try {
        for (; seen.pulled < count;) yield seen.pulled++;
      } finally {
        seen.released++;
      }
    }
    return { seen, scheduler };
  }

  describe('async iteration', () => {
    it('yields all results one by one', async () => {
      const results = await all(
        iterateOn(
          pool((n: number) => n * 2),
          [1, 2, 3],
        ),
      );
      expect(results.sort()).toEqual([2, 4, 6]);
    });

    it('does not pull from the scheduler before the first next()', async () => {
      const { seen, scheduler } = numbers();
      const results = iterateOn(
        pool((n: number) => n),
        scheduler,
      );
      await settled();
      expect(seen.pulled).toBe(0);
      await results.next();
      await results.return?.();
      expect(seen.released).toBe(1);
    });

    it('stops pulling while no result is consumed', async () => {
      const { seen, scheduler } = numbers();
      const results = iterateOn(
        pool((n: number) => n, { queueCapacity: 3 }),
        scheduler,
        {},
      );
      await results.next();
      await turns(30);
      // Results in the buffer, the one that was taken, and the capacity of the queue and the workers.
      expect(seen.pulled).toBeLessThanOrEqual(5 + 1 + 3 + 2);
      await results.return?.();
    });

    it('yields results in order with ordered', async () => {
      const slowFirst = pool((n: number) => turns(n === 0 ? 20 : 0).then(() => n), { queueCapacity: 1 });
      expect(await all(iterateOn(slowFirst, [0, 1, 2, 3, 4], { ordered: true }))).toEqual([0, 1, 2, 3, 4]);
    });

    it('yields the values of processResult, which count as buffered until they are consumed', async () => {
      const { seen, scheduler } = numbers();
      const options = {
        processResult: async (n: number) => `n${n}`,
        processConcurrency: 2,
        ordered: true,
      };
      const results = iterateOn(
        pool((n: number) => n, { queueCapacity: 1 }),
        scheduler,
        options,
      );
      expect((await results.next()).value).toBe('n0');
      await turns(20);
      expect(seen.pulled).toBeLessThanOrEqual(4 + 1 + 1 + 2);
      await results.return?.();
    });

    it('rejects with the error of the first failed task, after the results before it', async () => {
      const fails = pool(
        (n: number) => {
          if (n === 1) throw new Error('one');
          return n;
        },
        { size: 1 },
      );
      const results = iterateOn(fails, [0, 1, 2]);
      expect(await results.next()).toEqual({ done: false, value: 0 });
      await expect(results.next()).rejects.toThrow('task 1 failed: Error: one');
      expect(await results.next()).toEqual({ done: true, value: undefined });
    });

    it('waits for the return() of an asynchronous scheduler when the loop is left', async () => {
      let released = false;
      async function* scheduler() {
        try {
          for (let n = 0; ; n++) yield n;
        } finally {
          await turns(10);
          released = true;
        }
      }
      for await (const _ of iterateOn(
        pool((n: number) => n),
        scheduler,
      ))
        break;
      expect(released).toBe(true);
    });

    it('is rejected on a closed pool', async () => {
      const closed = pool((n: number) => n);
      await closed.close();
      await expect(iterateOn(closed, [1]).next()).rejects.toThrow(PoolClosedError);
    });

    it('rejects invalid options at the call', () => {
      const given = pool((n: number) => n);
      expect(() => iterateOn(given, [1], { ordered: 'yes' as never })).toThrow(OptionError);
      expect(() => iterateOn(given, [1], { ordered: true, priority: () => 1 })).toThrow(
        'ordered cannot be combined with priority',
      );
      expect(() => iterateOn(given, [1], { processConcurrency: 0 })).toThrow(OptionError);
    });
  });

  describe('run', () => {
    it.each([null, 0, '', false, 5])('rejects invalid options: %j', async (options) => {
      await expect(pool((n: number) => n).run(1, options as never)).rejects.toThrow(OptionError);
    });

    it('needs no options', async () => {
      expect(await pool((n: number) => n + 1).run(1)).toBe(2);
      expect(await pool((n: number) => n + 1).run(1, undefined)).toBe(2);
    });
  });

  describe('solveWith', () => {
    it('lets no task of a key overlap with another, and keeps their order', async () => {
      const running = new Set<string>();
      const order: Record<string, number[]> = { a: [], b: [] };
      const solver = pool(
        async ({ key, n }: { key: string; n: number }) => {
          expect(running.has(key)).toBe(false);
          running.add(key);
          await turns(n % 3);
          running.delete(key);
          order[key]?.push(n);
          return n;
        },
        { size: 3 },
      );
      const tasks = Array.from({ length: 20 }, (_, n) => ({ key: n % 3 === 0 ? 'b' : 'a', n }));
      await lastValueFrom(solveOn(solver, tasks, { key: ({ key }) => key }).pipe(toArray()));
      for (const key of ['a', 'b']) expect(order[key]).toEqual(order[key]?.toSorted((x, y) => x - y));
    });

    it('emits ordered results with keys, placing child tasks after previously pulled tasks', async () => {
      const solver = pool((n: number, { enqueue }) => {
        if (n === 2) enqueue(100);
        return n;
      });
      const ordered = { ordered: true, key: (n: number) => n % 2 };
      const results = await lastValueFrom(solveOn(solver, [1, 3, 5, 7, 2, 4, 9], ordered).pipe(toArray()));
      expect(results).toEqual([1, 3, 5, 7, 2, 4, 9, 100]);
    });

    it('stops pulling while a slow task holds up ordered results', async () => {
      const { seen, scheduler } = numbers(40);
      let finish: () => void = () => undefined;
      const first = new Promise<void>((resolve) => {
        finish = resolve;
      });
      const solver = pool((n: number) => (n === 0 ? first.then(() => 0) : n), { queueCapacity: 3 });
      const results: number[] = [];
      const done = solveOn(solver, scheduler, { ordered: true }).forEach((n) => void results.push(n));
      await turns(30);
      // Buffer space for task 0 and the next four results, plus the capacity of the queue and the workers.
      expect(seen.pulled).toBeLessThanOrEqual(5 + 3 + 2);
      expect(results).toEqual([]);
      finish();
      await done;
      expect(results).toEqual(Array.from({ length: 40 }, (_, n) => n));
    });

    it('retries tasks when the queue is full, because they keep their capacity', async () => {
      const seen = new Set<number>();
      const solver = pool(
        (n: number) => {
          if (seen.has(n)) return n;
          seen.add(n);
          throw new Error('not yet');
        },
        { size: 1, queueCapacity: 1 },
      );
      const options = { ordered: true, retry: 1 };
      const results = await lastValueFrom(solveOn(solver, [3, 1, 2], options).pipe(toArray()));
      expect(results).toEqual([3, 1, 2]);
    });

    it('skips failed tasks in an ordered stream', async () => {
      const letters: number[] = [];
      const solver = pool(
        (n: number) => {
          if (n % 2 === 0) throw new Error('even');
          return n;
        },
        { queueCapacity: 1 },
      );
      const deadLetters = { next: ({ task }: { task: number }) => void letters.push(task) };
      const results = await lastValueFrom(
        solveOn(solver, [0, 1, 2, 3, 4, 5], { ordered: true, deadLetters }).pipe(toArray()),
      );
      expect(results).toEqual([1, 3, 5]);
      expect(letters.toSorted()).toEqual([0, 2, 4]);
    });

    it('also reports successful outcomes in order', async () => {
      const solver = pool((n: number) => turns(5 - n).then(() => n));
      const outcomes = await lastValueFrom(outcomesOn(solver, [0, 1, 2, 3], { ordered: true }).pipe(toArray()));
      expect(outcomes.map(({ index }) => index)).toEqual([0, 1, 2, 3]);
    });

    it('emits no ordered result behind the task that an abort cancels', async () => {
      const cancel = new AbortController();
      const solver = pool((n: number) => (n === 0 ? new Promise<number>(() => undefined) : n), { stopTimeout: 10 });
      const results: number[] = [];
      const done = solveOn(solver, [0, 1, 2], { ordered: true, signal: cancel.signal }).forEach(
        (n) => void results.push(n),
      );
      await turns(10);
      cancel.abort('enough');
      await expect(done).rejects.toBe('enough');
      expect(results).toEqual([]);
    });

    it('starts higher priorities first', async () => {
      const begun: number[] = [];
      const solver = pool((n: number) => void begun.push(n), { size: 1 });
      await lastValueFrom(solveOn(solver, [1, 2, 3, 4, 5], { priority: (n) => n }).pipe(toArray()));
      expect(begun).toEqual([5, 4, 3, 2, 1]);
    });

    it('errors if the key function returns a promise, and starts none of the tasks pulled with that one', async () => {
      const begun: number[] = [];
      const solver = pool((n: number) => void begun.push(n));
      const key = async () => 1;
      await expect(lastValueFrom(solveOn(solver, [1, 2], { key }))).rejects.toMatchObject({ option: 'key' });
      expect(begun).toEqual([]);
    });

    it('errors with what processResult throws although more results waited for it', async () => {
      useBatchesOf(8);
      const broken = new Error('no');
      const solver = pool((n: number) => n);
      const processResult = () => {
        throw broken;
      };
      await expect(lastValueFrom(solveOn(solver, [1, 2, 3, 4, 5, 6], { processResult }))).rejects.toBe(broken);
    });
  });
});

describe('demand on real workers', () => {
  expectNothingLeftBehind();

  it('closes the source exactly once when the consumer stops early', async () => {
    let returned = 0;
    let pulled = 0;
    const pool$ = workerPool({
      *scheduler() {
        try {
          for (;;) yield { do: 'echo', value: pulled++ };
        } finally {
          returned++;
        }
      },
      worker: inlineSolver,
      size: 2,
    });
    let pulledAtTheEnd = -1;
    const values = await all(
      pool$.pipe(
        take(5),
        finalize(() => {
          pulledAtTheEnd = pulled;
        }),
      ),
    );
    expect(values).toHaveLength(5);
    expect(returned).toBe(1);
    await gone(pool$);
    expect(pulled).toBe(pulledAtTheEnd);
  });

  /** Waits until an abandoned run has stopped. */
  async function gone(pool$: PoolObservable<unknown>): Promise<void> {
    await new Promise<void>((resolve) => {
      const subscription = pool$.status$.subscribe(({ phase }) => {
        if (phase === 'stopped') {
          resolve();
          queueMicrotask(() => subscription.unsubscribe());
        }
      });
    });
  }
});

describe('the byte limit', () => {
  const BYTES = 32 * 1024;
  const LIMIT = 16 * BYTES;
  /** The limits are approximate, because they exclude data in flight. */
  const MAX_HELD = 32;
  const COUNT = 100;

  const records = () => Array.from({ length: 100 }, (_, x) => ({ box: { x } }));
  const SHAPES = {
    'a buffer': () => new Uint8Array(BYTES),
    'a buffer after many small objects': () => ({ records: records(), image: new Uint8Array(BYTES) }),
    'a deeply nested string': () => records().reduce<unknown>((inner) => ({ inner }), 'x'.repeat(BYTES)),
    'a map with one large entry': () => new Map(records().map((_, i) => [i, 'x'.repeat(i === 77 ? BYTES : 1)])),
  };

  type Upload = { id: number; content: unknown; fails?: boolean; ms?: number };
  type Save = () => Promise<void>;
  type Consume = (pool: Pool<Upload, number>, tasks: Iterable<Upload>, save: Save) => Observable<unknown>;

  const worker = inlineWorker(async ({ id, fails, ms }: Upload) => {
    if (ms) await wait(ms);
    if (fails) throw new Error('invalid');
    return id;
  });

  /** Returns the largest number of tasks that were pulled and not yet saved. */
  const peakOfTasks = (consume: Consume, task: (id: number) => Upload, bytes: number | undefined, count = COUNT) =>
    inVirtualTime(async () => {
      if (bytes) useByteLimits({ tasks: bytes });
      let saved = 0;
      let peak = 0;
      function* tasks() {
        for (let id = 0; id < count; id++) {
          peak = Math.max(peak, id + 1 - saved);
          yield task(id);
        }
      }
      const pool = createPool(worker, { size: 2, queueCapacity: 1_000 });
      await all(consume(pool, tasks(), () => wait(5).then(() => void saved++)));
      await pool.close();
      expect(saved).toBe(count);
      return peak;
    });

  const processing: Consume = (pool, tasks, processResult) => solveOn(pool, tasks, { processResult });

  describe('the byte limit counts a task', () => {
    it.each<[string, Consume, Partial<Upload>?]>([
      ['processResult', processing],
      [
        'processResult, with ordered',
        (pool, tasks, save) => solveOn(pool, tasks, { processResult: save, ordered: true }),
      ],
      ['onOutcome', (pool, tasks, onOutcome) => solveOn(pool, tasks, { onOutcome })],
      [
        'onOutcome, with payload',
        (pool, tasks, onOutcome) =>
          pullFrom(tasks).pipe(
            solveWith(
              withPayload(pool, (task) => task),
              { onOutcome },
            ),
          ),
      ],
      ['deadLetters', (pool, tasks, deadLetters) => solveOn(pool, tasks, { deadLetters }), { fails: true }],
      [
        'deadLetters, with ordered',
        (pool, tasks, deadLetters) => solveOn(pool, tasks, { deadLetters, ordered: true }),
        { fails: true },
      ],
    ])('that waits for %s', async (_, consume, rest = {}) => {
      const task = (id: number) => ({ id, content: new Uint8Array(BYTES), ms: id === 0 ? 200 : 0, ...rest });
      expect(await peakOfTasks(consume, task, LIMIT)).toBeLessThanOrEqual(MAX_HELD);
    });

    it.each(Object.entries(SHAPES))('that is %s', async (_, make) => {
      expect(await peakOfTasks(processing, (id) => ({ id, content: make() }), LIMIT)).toBeLessThanOrEqual(MAX_HELD);
    });

    it.each([[[]], [records()]])('against 64 MiB by default (%#)', async (before) => {
      const content = { before, image: new Uint8Array(2 * 2 ** 20) };
      expect(await peakOfTasks(processing, (id) => ({ id, content }), undefined, 60)).toBeLessThanOrEqual(40);
    });
  });

  describe.each(['returned', 'yielded'] as const)('the byte limit counts a %s result', (solver) => {
    it.each(Object.entries(SHAPES))('that is %s', (_, make) =>
      inVirtualTime(async () => {
        useByteLimits({ results: LIMIT });
        let held = 0;
        const returned = (): unknown => {
          held++;
          return make();
        };
        function* yielded() {
          for (let part = 0; part < COUNT / 2; part++) yield returned();
        }
        const pool = createPool(inlineWorker<number, unknown>({ returned, yielded }[solver]), { size: 2 });
        for await (const _ of iterateOn(pool, Array(solver === 'returned' ? COUNT : 2).keys())) {
          await wait(5);
          expect(held--).toBeLessThanOrEqual(MAX_HELD);
        }
        await pool.close();
      }),
    );
  });
});
