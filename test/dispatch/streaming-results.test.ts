import {
  createPool,
  type DeadLetter,
  type SolveOptions,
  solveWith,
  TaskError,
  type WorkerSource,
  workerPool,
} from 'rearguard';
import { inlineWorker, type LinkFault } from 'rearguard/testing';
import { concat, delay, from, interval, map, NEVER, of, Subject, take, throwError, timer, toArray } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { afterEach, describe, expect, it } from 'vitest';
import solver from '../fixtures/dispatch/streaming.worker.mjs';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, latest } from '../support/pools.js';
import { iterateOn, outcomesOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { holdTimeLimitsWhile } from '../support/time-limits.js';
import { waitUntil } from '../support/wait-for.js';

interface Way {
  readonly way: string;
  readonly [what: string]: unknown;
}

const worker: WorkerSource<Way, unknown> = new URL('../fixtures/dispatch/streaming.worker.mjs', import.meta.url);
const numbers = (count: number): number[] => [...Array(count).keys()];

describe('streaming results', () => {
  expectNothingLeftBehind();
  const open = (options = {}) => createPool(worker, { size: 1, ...options });
  const newLog = (): Int32Array<SharedArrayBuffer> => new Int32Array(new SharedArrayBuffer(12));
  const sorted = (values: unknown[]): number[] => (values as number[]).sort((a, b) => a - b);

  let pool: ReturnType<typeof open>;
  afterEach(() => pool?.close());

  it('a task delivers any number of results in order, and counts as one task', async () => {
    pool = open();
    let tasks = 0;
    for (const way of ['numbers', 'later', 'observable', 'nested']) {
      for (const count of [0, 1, 16, 17, 1_000]) {
        expect(await all(solveOn(pool, [{ way, count }])), way).toEqual(numbers(count));
        expect(latest(pool.status$).done, way).toBe(++tasks);
      }
    }
  });

  it('delivers the results of each of many tasks', async () => {
    pool = open({ size: 2, concurrencyPerWorker: 2 });
    const tasks = numbers(300).map(
      (n): Way => ({ way: ['numbers', 'later', 'observable'][n % 3] as string, count: n % 7 }),
    );
    const results = await all(solveOn(pool, tasks));
    expect(sorted(results)).toEqual(sorted(tasks.flatMap(({ count }) => numbers(count as number))));
  });

  it('mixes with tasks of one result and with children', async () => {
    const results = await all(
      workerPool({
        scheduler: [
          { way: 'one', value: 'single' },
          {
            way: 'family',
            children: [
              { way: 'numbers', count: 3 },
              { way: 'one', value: 'child' },
            ],
          },
        ],
        worker,
        size: 1,
      }),
    );
    expect(results.map(String).sort()).toEqual(['0', '1', '2', 'child', 'parent', 'single']);
  });

  it('streams them while the task runs', async () => {
    pool = open();
    const first = await all(solveOn(pool, [{ way: 'ticks', ms: 5 }]).pipe(take(3)));
    expect(first).toEqual([0, 1, 2]);
  });

  it('delivers the results of a CPU-bound generator while it runs', async () => {
    pool = open();
    const log = newLog();
    const processResult = () => Atomics.add(log, 0, 1);
    expect(await all(solveOn(pool, [{ way: 'slow', count: 8, ms: 20, log }], { processResult }))).toEqual(numbers(8));
  });

  it('keeps delivering large results of an Observable that blocks its thread, beside another task', async () => {
    pool = open({ concurrencyPerWorker: 2 });
    const log = newLog();
    const processResult = () => {
      Atomics.add(log, 0, 1);
      Atomics.notify(log, 0);
    };
    // More than the 16 MiB that a worker sends without credit.
    const tasks = [
      { way: 'ticks', ms: 3_600_000 },
      { way: 'large', count: 40, log },
    ];
    expect(await all(solveOn(pool, tasks, { processResult }).pipe(take(40)))).toHaveLength(40);
  });

  describe.each(['numbers', 'later'])('an endless generator (%s)', (way) => {
    it('waits for a stalled consumer, and is closed once on unsubscription', async () => {
      pool = open({ size: 1, queueCapacity: 39 });
      const log = newLog();
      const gate = new Subject<void>();
      const subscription = solveOn(pool, [{ way, log }], {
        processResult: () => new Promise((resolve) => gate.subscribe({ complete: () => resolve(undefined) })),
      }).subscribe();
      await waitUntil(() => (log[0] as number) >= 40);
      for (let turns = 0; turns < 200; turns++) await new Promise((resolve) => setImmediate(resolve));
      expect(log[0]).toBeLessThanOrEqual(41);
      expect(log[1]).toBe(0);
      subscription.unsubscribe();
      await waitUntil(() => log[1] === 1);
      gate.complete();
      expect(await all(solveOn(pool, [{ way: 'one', value: 'next' }]))).toEqual(['next']);
      expect(log[1]).toBe(1);
    });

    it('is closed when the consumer stops early', async () => {
      pool = open();
      const log = newLog();
      expect(await all(solveOn(pool, [{ way, log }]).pipe(take(1_000)))).toEqual(numbers(1_000));
      await waitUntil(() => log[1] === 1);
    });

    it.each(['signal', 'terminate', 'timeout'])('is closed by %s', async (by) => {
      pool = open({ gracePeriod: 60_000, stopTimeout: 60_000 });
      const log = newLog();
      const isUnderWay = () => (log[0] as number) > 100;
      holdTimeLimitsWhile(() => !isUnderWay());
      const controller = new AbortController();
      const options: SolveOptions<Way, unknown> = by === 'timeout' ? { timeout: 100 } : { signal: controller.signal };
      const failed = all(solveOn(pool, [{ way, log }], options)).catch((error: Error) => error.name);
      await waitUntil(isUnderWay);
      if (by === 'signal') controller.abort();
      if (by === 'terminate') await pool.terminate();
      expect(await failed).toBe(by === 'timeout' ? 'TaskTimeoutError' : 'AbortError');
      await waitUntil(() => log[1] === 1);
    });
  });

  it('does not count time spent waiting for the consumer towards the timeout', async () => {
    pool = open({ size: 1, queueCapacity: 1 });
    const options = {
      timeout: 1_000,
      processResult: (n: unknown) => new Promise((resolve) => setTimeout(resolve, 500, n)),
    };
    expect(await all(solveOn(pool, [{ way: 'numbers', count: 5 }], options))).toEqual(numbers(5));
  });

  it('keeps using the other slots of a worker while one task waits', async () => {
    pool = open({ concurrencyPerWorker: 2, queueCapacity: 2 });
    let release: () => void = () => undefined;
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const stuck = all(solveOn(pool, [{ way: 'numbers', count: 100 }], { processResult: (n) => held.then(() => n) }));
    expect(
      await all(
        solveOn(
          pool,
          numbers(50).map((value) => ({ way: 'one', value })),
        ),
      ),
    ).toHaveLength(50);
    release();
    expect(await stuck).toEqual(numbers(100));
  });

  it('skips delivered results on a retry', async () => {
    pool = open();
    const results = await all(solveOn(pool, [{ way: 'throws', count: 40, after: 25 }], { retry: 1 }));
    expect(results).toEqual(numbers(40));
  });

  it('rejects streaming results where a single result is expected', async () => {
    pool = open();
    const log = newLog();
    const error: Error = await pool.run({ way: 'numbers', log }).then(
      () => new Error('it has a result'),
      (thrown) => thrown,
    );
    expect(error).toBeInstanceOf(TaskError);
    expect(error.message).toContain('use solveWith(pool)');
    expect(await all(outcomesOn(pool, [{ way: 'observable', count: 3 }]).pipe(toArray()))).toMatchObject([
      [{ status: 'failed', attempts: 1 }],
    ]);
    expect([...log]).toEqual([0, 0, 0]);
  });
});

describe('the order of streaming results', () => {
  expectNothingLeftBehind();
  const open = (options = {}) => createPool(worker, { size: 2, ...options });
  const inlineSolver = solver as unknown as typeof worker;
  const openInline = (options = {}) => createPool(inlineSolver, { size: 2, ...options });
  const WAYS = ['numbers', 'later', 'observable', 'nested'];
  /** Tasks with 0 to 40 results each, produced in every way. */
  const mixed = numbers(20).map((n): Way => ({ way: WAYS[n % 4] as string, count: (n * 7) % 41 }));
  const inOrder = mixed.flatMap(({ count }) => numbers(count as number));

  let pool: ReturnType<typeof open>;
  afterEach(() => pool?.close());

  describe('ordered streaming results are grouped by task', () => {
    it.each<[string, SolveOptions<Way, unknown>, object, number?]>([
      ['the buffer is as small as possible', {}, { queueCapacity: 1 }],
      ['workers run two tasks', {}, { queueCapacity: 2, concurrencyPerWorker: 2 }],
      ['the first tasks could fill the whole buffer', {}, { queueCapacity: 20, concurrencyPerWorker: 3 }],
      ['the buffer is large', {}, {}],
      ['tasks have keys', { key: ({ way }: Way) => way }, { queueCapacity: 5, concurrencyPerWorker: 2 }],
      ['batches are long', {}, { queueCapacity: 36 }, 10],
    ])('where %s', async (_, options, poolOptions, batchSize) => {
      if (batchSize) useBatchesOf(batchSize);
      pool = open(poolOptions);
      expect(await all(solveOn(pool, mixed, { ordered: true, ...options }))).toEqual(inOrder);
    });

    it('in every operator and consumer', async () => {
      pool = openInline({ concurrencyPerWorker: 2, queueCapacity: 16 });
      const options = { ordered: true } as const;
      expect(await all(from(mixed).pipe(solveWith(pool, options)))).toEqual(inOrder);
      expect(
        await all(workerPool({ scheduler: mixed, worker: inlineSolver, size: 2, queueCapacity: 16, ...options })),
      ).toEqual(inOrder);
      const iterated: unknown[] = [];
      for await (const result of iterateOn(pool, mixed, options)) iterated.push(result);
      expect(iterated).toEqual(inOrder);
      const streamed: unknown[] = [];
      for await (const result of ReadableStream.from(solveOn(pool, mixed, options))) streamed.push(result);
      expect(streamed).toEqual(inOrder);
      const processResult = async (result: unknown, { way }: Way): Promise<string> => `${way} ${result}`;
      const processed = await all(solveOn(pool, mixed, { ...options, processResult, processConcurrency: 3 }));
      expect(processed).toEqual(mixed.flatMap(({ way, count }) => numbers(count as number).map((n) => `${way} ${n}`)));
    });

    it('with tasks of one result among them, and children last', async () => {
      pool = openInline({ size: 4, queueCapacity: 1 });
      const tasks = [
        { way: 'family', children: [{ way: 'numbers', count: 2 }] },
        { way: 'one', value: 'single' },
        { way: 'later', count: 0 },
        { way: 'later', count: 3 },
      ];
      const results = await all(solveOn(pool, tasks, { ordered: true }));
      expect(results).toEqual(['parent', 'single', 0, 1, 2, 0, 1]);
    });
  });

  it('a task whose worker crashed runs again and keeps its position', async () => {
    pool = open({ size: 2 });
    const log = new Int32Array(new SharedArrayBuffer(12));
    const tasks = [
      { way: 'slow', count: 6, ms: 50 },
      { way: 'crash', count: 5, after: 2, log },
    ];
    const results = await all(solveOn(pool, tasks, { ordered: true }));
    expect(results).toEqual([0, 1, 2, 3, 4, 5, 0, 1, 2, 3, 4]);
    expect(Atomics.load(log, 2)).toBe(2);
  });

  it('with maxCrashes: 1, a crashed task is dead-lettered and its earlier results keep their position', async () => {
    pool = open({ size: 2 });
    const letters: DeadLetter<Way>[] = [];
    const log = new Int32Array(new SharedArrayBuffer(12));
    const tasks = [
      { way: 'slow', count: 3, ms: 50 },
      { way: 'crash', count: 5, after: 2, log },
      { way: 'numbers', count: 2 },
    ];
    const deadLetters = { next: (letter: DeadLetter<Way>) => letters.push(letter) };
    const results = await all(solveOn(pool, tasks, { ordered: true, maxCrashes: 1, deadLetters }));
    expect(results).toEqual([0, 1, 2, 0, 1, 0, 1]);
    expect(letters.map(({ index }) => index)).toEqual([1]);
  });

  describe('the first task has to run again while a later one holds the only worker', () => {
    const retry = { count: 1, delay: 200 };

    it.each<[string, string, object, number?]>([
      ['a retry', 'throws', {}],
      ['a retry, in a batch', 'throws', {}, 4],
      ['a retry, on a worker that is being recycled', 'throws', { recycle: { maxTasks: 2 } }],
      ['a crash', 'crash', { concurrencyPerWorker: 2 }],
    ])('memory stays bounded after %s', async (_, way, options, batchSize) => {
      if (batchSize) useBatchesOf(batchSize);
      pool = open({ size: 1, queueCapacity: 7, ...options });
      const log = new Int32Array(new SharedArrayBuffer(12));
      const tasks = [
        { way, count: 3, after: 0, log },
        { way: 'numbers', log },
      ];
      const results$ = solveOn(pool, tasks, { ordered: true, retry });
      expect(await all(results$.pipe(take(5)))).toEqual([0, 1, 2, 0, 1]);
      expect(Atomics.load(log, 0)).toBeLessThan(50);
    });

    it('the later task runs once', async () => {
      pool = openInline({ size: 1, queueCapacity: 7 });
      const log = new Int32Array(new SharedArrayBuffer(12));
      const tasks = [
        { way: 'throws', count: 3, after: 0 },
        { way: 'numbers', count: 1_000, log },
      ];
      const results = await all(solveOn(pool, tasks, { ordered: true, retry }));
      expect(results).toEqual([...numbers(3), ...numbers(1_000)]);
      expect(Atomics.load(log, 1)).toBe(1);
    });
  });

  it('unsubscribing leaks nothing', async () => {
    pool = open({ concurrencyPerWorker: 2, queueCapacity: 1 });
    const endless = numbers(8).map((): Way => ({ way: 'numbers' }));
    const results = await all(solveOn(pool, endless, { ordered: true }).pipe(take(50), toArray()));
    expect(results).toEqual([numbers(50)]);
  });
});

describe('streaming results in virtual time', () => {
  function marbles(test: (helpers: Parameters<Parameters<TestScheduler['run']>[0]>[0]) => void): void {
    new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(test);
  }

  /** Emits a letter three times, five frames apart, starting at once. */
  const thrice = inlineWorker((letter: string) =>
    timer(0, 5).pipe(
      take(3),
      map((n) => `${letter}${n}`),
    ),
  );
  const VALUES = { a: 'a0', b: 'a1', c: 'a2', x: 'b0', y: 'b1', z: 'b2' };

  describe('tasks that return an Observable, in virtual time', () => {
    it('emit results as they are produced, and the workerPool completes after the last', () =>
      marbles(({ cold, expectObservable }) => {
        const scheduler = cold<string>('a|');
        expectObservable(workerPool({ scheduler, worker: thrice, size: 1 })).toBe('a----b----(c|)', VALUES);
      }));

    it('run sequentially in one slot', () =>
      marbles(({ expectObservable }) => {
        const one$ = workerPool({ scheduler: ['a', 'b'], worker: thrice, size: 1 });
        expectObservable(one$).toBe('a----b----(cx)-y----(z|)', VALUES);
      }));

    it('are cancelled on unsubscription', () =>
      marbles(({ cold, expectObservable, expectSubscriptions }) => {
        const ticks = cold<string>('a--b--c--|', VALUES);
        const worker = inlineWorker((_: string) => ticks);
        expectObservable(workerPool({ scheduler: ['a'], worker, size: 1 }), '----!').toBe('a--b', VALUES);
        expectSubscriptions(ticks.subscriptions).toBe('^---!');
      }));

    it('are unsubscribed from at their timeout, which errors the workerPool', () =>
      marbles(({ cold, expectObservable, expectSubscriptions }) => {
        const ticks = cold<string>('a--b--c--|', VALUES);
        const worker = inlineWorker((_: string) => ticks);
        const error = expect.objectContaining({ name: 'TaskTimeoutError' });
        expectObservable(workerPool({ scheduler: ['a'], worker, size: 1, timeout: 5 })).toBe('a--b-#', VALUES, error);
        expectSubscriptions(ticks.subscriptions).toBe('^----!');
      }));

    it('are retried after an error, skipping the results that were delivered', () =>
      marbles(({ expectObservable }) => {
        const worker = inlineWorker((_: string, { attempt }) => {
          const first$ = of('a0', 'a1').pipe(delay(1));
          return attempt === 1
            ? concat(
                first$,
                throwError(() => new Error('no')),
              )
            : concat(first$, of('a2'));
        });
        const pool$ = workerPool({ scheduler: ['a'], worker, size: 1, retry: { count: 1, delay: 3 } });
        expectObservable(pool$).toBe('-(ab)(c|)', VALUES);
      }));
  });

  describe('with faults of the link', () => {
    const solve = (count: number) =>
      inlineWorker(
        function* (_: string) {
          for (let n = 0; n < count; n++) yield n;
        },
        {},
        { faults },
      );
    let faults: LinkFault[];

    it('a duplicated result message is delivered once', async () => {
      faults = [2, 3, 4, 5].map((frame) => ({ frame, direction: 'from-worker', do: 'duplicate' }));
      expect(await all(workerPool({ scheduler: ['a'], worker: solve(40), size: 1 }))).toEqual([...Array(40).keys()]);
    });

    it('duplicated credit is granted once', async () => {
      faults = [2, 3].map((frame) => ({ frame, direction: 'to-worker', do: 'duplicate' }));
      expect(await all(workerPool({ scheduler: ['a'], worker: solve(400), size: 1 }))).toEqual([...Array(400).keys()]);
    });

    it.each([2, 3, 4, 5])(
      'a worker that crashes at message %i neither loses nor duplicates a result',
      async (frame) => {
        faults = [{ frame, direction: 'from-worker', do: 'crash', worker: 1 }];
        expect(await all(workerPool({ scheduler: ['a'], worker: solve(300), size: 1 }))).toEqual([
          ...Array(300).keys(),
        ]);
      },
    );
  });

  it('buffers at most queueCapacity plus its slots of results across concurrent tasks', async () => {
    let made = 0;
    let taken = 0;
    let most = 0;
    const pool = createPool(
      inlineWorker(async function* (count: number) {
        for (let n = 0; n < count; n++) {
          made++;
          most = Math.max(most, made - taken);
          yield n;
        }
      }),
      { size: 3, concurrencyPerWorker: 3, queueCapacity: 1 },
    );
    const tasks = [...Array(60).keys()].map((n) => (n * 7) % 12);
    const results = await all(
      solveOn(pool, tasks, {
        async processResult() {
          await new Promise((resolve) => setImmediate(resolve));
          taken++;
        },
      }),
    );
    expect(results).toHaveLength(tasks.reduce((sum, count) => sum + count, 0));
    expect(most).toBeLessThanOrEqual(1 + 9);
    await pool.close();
  });

  it('starts other tasks while endless ones wait for a slow consumer', async () => {
    const pool = createPool(
      inlineWorker((task: string) => (task === 'endless' ? interval(0).pipe(map(String)) : of(task))),
      { size: 2, queueCapacity: 2 },
    );
    const singles = [...Array(20).keys()].map((n) => `single ${n}`);
    const slowly = async (result: string): Promise<string> => {
      await new Promise((resolve) => setImmediate(resolve));
      return result;
    };
    const seen = new Set<string>();
    await solveOn(pool, concat(of('endless', ...singles), NEVER), { processResult: slowly })
      .pipe(take(300))
      .forEach((result) => void seen.add(result));
    expect([...seen].filter((result) => result.startsWith('single'))).toHaveLength(20);
    await pool.close();
  });
});
