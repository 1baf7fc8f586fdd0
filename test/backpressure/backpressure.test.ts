import { createRequire } from 'node:module';
import {
  createPool,
  fromDemand,
  fromThread,
  mapAsync,
  OptionError,
  type Pool,
  pullFrom,
  solveWith,
  TaskError,
  type WorkerSource,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler } from 'rearguard/worker';
import * as rx from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { collect, counted, fakeTimeForEach, settle, stuck } from '../support/pipes.js';
import { iterateOn, solveOn } from '../support/solve-on.js';
import { wait } from '../support/virtual-pool.js';

fakeTimeForEach();

const COUNT = 200;
const ALL = Array.from({ length: COUNT }, (_, n) => n);
const SMALL = { size: 2, queueCapacity: 8 };
/** More than any of these pipes holds, and far less than its source has. */
const BOUND = 100;
const same = () => inlineWorker((n: number) => n);
const sorted = (values: readonly unknown[]) => values.toSorted((a, b) => Number(a) - Number(b));

type Numbers = rx.Observable<number>;
const pools: Pool<number, number>[] = [];
afterEach(() => pools.length && settle(pools.pop()?.terminate()));
function opened() {
  const pool = createPool<number, number>(same(), { size: 2, queueCapacity: 8 });
  pools.push(pool);
  return pool;
}

const EMITTERS: Record<string, (tasks: Iterable<number>) => Numbers> = {
  pullFrom: (tasks) => pullFrom(tasks),
  workerPool: (scheduler) => workerPool({ scheduler, worker: same(), ...SMALL }),
  'workerPool with processResult': (scheduler) =>
    workerPool({ scheduler, worker: same(), ...SMALL, processResult: async (n: number) => n }),
  solve: (tasks) => solveOn(opened(), tasks, { ordered: true }),
  solveWith: (tasks) => pullFrom(tasks).pipe(solveWith(same(), SMALL)),
  mapAsync: (tasks) => pullFrom(tasks).pipe(mapAsync(async (n) => n, { concurrency: 3 })),
};

type Slow = (n: number) => Promise<number>;
const SUBSCRIBERS: Record<string, (values$: Numbers, slow: Slow) => Numbers> = {
  mapAsync: (values$, slow) => values$.pipe(mapAsync(slow)),
  solveWith: (values$, slow) => values$.pipe(solveWith(inlineWorker(slow), SMALL)),
  'a scheduler': (scheduler, slow) => workerPool({ scheduler, worker: inlineWorker(slow), ...SMALL }),
  'for await': (values$, slow) =>
    rx.from(
      (async function* () {
        for await (const n of pullFrom(values$)) yield await slow(n);
      })(),
    ),
};

const BEFORE_PAUSE_TIMEOUT = 900;
const ONE_MIB = new Uint8Array(2 ** 20);
const withLargeValues = (slow: Slow): rx.MonoTypeOperatorFunction<number> =>
  rx.pipe(
    rx.map((n) => ({ n, content: ONE_MIB })),
    mapAsync(({ n }) => slow(n)),
  );

/** Checks that a pipeline pauses while its consumer is blocked, and delivers every value afterwards. */
async function expectBounded(pipe: (tasks: Iterable<number>, slow: Slow) => Numbers, ms = 60_000): Promise<void> {
  const source = counted(COUNT);
  const end = stuck<number>();
  const run = collect(pipe(source, end.pass));
  await vi.advanceTimersByTimeAsync(ms);
  expect(source.pulled).toBeGreaterThan(0);
  expect(source.pulled).toBeLessThan(BOUND);
  end.release();
  await settle();
  expect(run.ending).toBe('complete');
  expect(sorted(run.values)).toEqual(ALL);
}

describe.each(Object.entries(EMITTERS))('%s is paused', (_, emit) => {
  it.each(Object.entries(SUBSCRIBERS))('by %s', (_, subscribe) =>
    expectBounded((tasks, slow) => subscribe(emit(tasks).pipe(rx.map((n) => n)), slow)),
  );
});

describe('a pause reaches a pool', () => {
  const other: typeof rx = createRequire(import.meta.url)('../../node_modules/rxjs/dist/bundles/rxjs.umd.js');
  const later = (values$: Numbers) => values$.pipe(rx.observeOn(rx.asyncScheduler));
  /** Time-based operators buffer the values that arrive before their timer fires. */
  const takeTime = (n: number) => wait(1).then(() => n);
  const BETWEEN: Record<string, (values$: Numbers) => Numbers> = {
    observeOn: later,
    subscribeOn: rx.subscribeOn(rx.asyncScheduler),
    groupBy: (values$) =>
      values$.pipe(
        rx.groupBy((n) => n % 3),
        rx.mergeMap(later),
      ),
    'a timer into switchMap': (values$) => rx.timer(5).pipe(rx.switchMap(() => values$)),
    'retry with a delay': (values$) => {
      let attempts = 0;
      return rx.defer(() => (attempts++ ? values$ : rx.throwError(() => 'once'))).pipe(rx.retry({ delay: 5 }));
    },
    'another copy of RxJS': other.observeOn(rx.asyncScheduler),
  };
  it.each(Object.entries(BETWEEN))('across %s', (_, between) =>
    expectBounded((scheduler, slow) =>
      between(workerPool({ scheduler, worker: inlineWorker(takeTime), ...SMALL })).pipe(mapAsync(slow)),
    ),
  );

  it.each<[string, (values$: Numbers) => Numbers]>([
    ['share', rx.share()],
    ['switchMap and observeOn', (values$) => rx.timer(5).pipe(rx.switchMap(() => later(values$)))],
    [
      'a Subject that it was subscribed with',
      (values$) => {
        const subject = new rx.Subject<number>();
        values$.subscribe(subject);
        return subject;
      },
    ],
  ])('across %s, once the backlog is large', (_, between) =>
    expectBounded(
      (scheduler, slow) =>
        between(workerPool({ scheduler, worker: inlineWorker(takeTime), ...SMALL })).pipe(withLargeValues(slow)),
      BEFORE_PAUSE_TIMEOUT,
    ),
  );

  it('of another copy of the package', async () => {
    const built: typeof import('rearguard') = createRequire(import.meta.url)('../../dist/commonjs/index.cjs');
    expect(built.workerPool).not.toBe(workerPool);
    const { inlineWorker } = createRequire(import.meta.url)('../../dist/commonjs/testing.cjs');
    const worker: WorkerSource<number, number> = inlineWorker(takeTime);
    await expectBounded((scheduler, slow) =>
      later(built.workerPool({ scheduler, worker, ...SMALL })).pipe(mapAsync(slow)),
    );
  });

  it('through the RxJS internals that backpressure relies on', () => {
    const last = new rx.Subscriber<number>();
    let first: object | undefined;
    new rx.Observable<number>((subscriber) => {
      first = subscriber;
    })
      .pipe(rx.map((n) => n))
      .subscribe(last);
    expect(Reflect.get(first as object, 'destination')).toBe(last);
    expect(Reflect.get(last, '_finalizers')).toContain(first);
  });

  it('before an overflow limit fails the stream', () =>
    expectBounded((tasks, slow) =>
      pullFrom(pullFrom(tasks).pipe(rx.map(Number)), { overflow: { limit: 0 } }).pipe(
        solveWith(inlineWorker(slow), SMALL),
      ),
    ));
});

describe.each<[string, (tasks: Iterable<number>) => Numbers]>([
  ['a pool', EMITTERS.workerPool as never],
  ['a share', (tasks) => pullFrom(tasks).pipe(rx.share())],
])('with several subscribers of %s', (_, shared) => {
  it('the slowest sets the pace until it unsubscribes, and all receive every value', async () => {
    const source = counted(COUNT);
    const values$ = shared(source);
    const plain = collect(values$);
    const fast = collect(values$.pipe(mapAsync(async (n) => n)));
    const slow = values$.pipe(withLargeValues(stuck<number>().pass)).subscribe();
    await vi.advanceTimersByTimeAsync(BEFORE_PAUSE_TIMEOUT);
    expect(source.pulled).toBeLessThan(BOUND);
    slow.unsubscribe();
    await vi.advanceTimersByTimeAsync(90);
    expect([sorted(plain.values), sorted(fast.values)]).toEqual([ALL, ALL]);
  });

  it('one that has completed early no longer affects the pace', async () => {
    const values$ = shared(counted(COUNT));
    const plain = collect(values$);
    const slow = values$.pipe(rx.take(17), mapAsync(stuck().pass)).subscribe();
    await settle();
    expect(plain.ending).toBe('complete');
    slow.unsubscribe();
  });
});

describe('a pipe that is subscribed in the callback of another', () => {
  it('does not pause it', async () => {
    const inner = new rx.Subscription();
    const begin = () => inner.add(rx.concat(rx.range(0, 100), rx.NEVER).pipe(mapAsync(stuck().pass)).subscribe());
    const outer = collect(pullFrom(ALL).pipe(rx.tap((n) => n === 0 && begin())));
    await settle();
    expect(outer.ending).toBe('complete');
    inner.unsubscribe();
  });

  it.each([
    ['pullFrom', pullFrom],
    ['from', rx.from],
  ])('is not paused by it, with %s', async (_, from) => {
    const count = () => rx.lastValueFrom(pullFrom(ALL.slice(0, 20)).pipe(rx.share(), rx.count()));
    // The outer pipe is full, and waits for the inner ones.
    const run = collect(
      (from as typeof rx.from)(ALL.slice(0, 40)).pipe(
        rx.map(count),
        mapAsync((promise) => promise),
      ),
    );
    await settle();
    expect(run.values).toEqual(Array(40).fill(20));
  });
});

describe('a pause does not deadlock', () => {
  it.each<[string, rx.MonoTypeOperatorFunction<number>]>([
    ['synchronously', rx.identity],
    ['after a stage', mapAsync(async (n) => n)],
    ['after a promise', rx.mergeMap(async (n) => n)],
  ])('if results are fed back into the pipe %s', async (_, between) => {
    const found$ = new rx.Subject<number>();
    const results$ = found$.pipe(solveWith(same(), SMALL), between, rx.take(COUNT), rx.share());
    const run = collect(results$);
    results$.subscribe((n) => {
      for (const child of [2 * n + 1, 2 * n + 2]) if (child < COUNT) found$.next(child);
    });
    found$.next(0);
    await settle();
    expect(sorted(run.values)).toEqual(ALL);
  });

  async function* copy(values: AsyncIterable<number>) {
    for await (const value of values) yield value;
  }
  it.each<[string, (found$: Numbers) => Numbers]>([
    ['iterate', (found$) => workerPool({ scheduler: iterateOn(opened(), found$), worker: same(), ...SMALL })],
    ['a generator', (found$) => pullFrom(copy(solveOn(opened(), found$)))],
  ])('if results are fed back through %s', async (_, stages) => {
    const found$ = new rx.ReplaySubject<number>();
    found$.next(0);
    const feedBack = (n: number) => n < 4 && ALL.forEach((child) => void found$.next(4 + child));
    const run = collect(stages(rx.merge(found$, rx.of(1, 2, 3))).pipe(rx.tap(feedBack), rx.take(4 * COUNT + 4)));
    await settle();
    expect(run.ending).toBe('complete');
  });

  it('if a pool is the notifier of takeUntil', async () => {
    const stop$ = workerPool({ scheduler: [1], worker: inlineWorker(() => wait(100)), size: 1 });
    const source = counted(COUNT);
    const run = pullFrom(source).pipe(rx.takeUntil(stop$), mapAsync(stuck().pass)).subscribe();
    await settle();
    expect(source.released).toBe(1);
    run.unsubscribe();
  });
});

describe('while a pool is paused', () => {
  function paused(solve: (n: number) => unknown = (n) => n, signal?: AbortSignal) {
    const source = counted(COUNT);
    const pool$ = workerPool({ scheduler: source, worker: inlineWorker(solve), ...SMALL, signal });
    const end = stuck<unknown>();
    const emitted$ = new rx.Subject<unknown>();
    const plain = collect(emitted$);
    return {
      source,
      pool$,
      end,
      plain,
      run: collect(
        pool$.pipe(rx.tap({ next: (n) => emitted$.next(n), complete: () => emitted$.complete() }), mapAsync(end.pass)),
      ),
    };
  }

  it('a failed task stops it immediately, and errors the pipe after the buffered results', async () => {
    const { source, plain, run, end } = paused((n) =>
      n === 4 ? wait(1000).then(() => Promise.reject(new Error('no'))) : n,
    );
    await vi.advanceTimersByTimeAsync(500);
    const before = plain.values.length;
    await settle();
    expect(plain.values.length).toBeGreaterThan(before);
    expect([source.released, run.ending]).toEqual([1, undefined]);
    end.release();
    await settle();
    expect(run).toEqual({ values: plain.values, ending: expect.any(TaskError) });
  });

  it('its signal and terminate end it', async () => {
    const aborter = new AbortController();
    const [aborted, terminated] = [paused(undefined, aborter.signal), paused()];
    await settle();
    aborter.abort('enough');
    await settle(terminated.pool$.terminate('over'));
    expect([aborted.run.ending, terminated.run.ending]).toEqual(['enough', 'over']);
  });

  it('a drain completes only when the buffered results are emitted', async () => {
    const { source, pool$, end, plain, run } = paused();
    await settle();
    pool$.drain();
    await settle();
    expect(plain.ending).toBeUndefined();
    end.release();
    await settle();
    expect([run.ending, run.values.length]).toEqual(['complete', source.pulled]);
  });

  it('a drain in the middle of an upstream batch finishes the accepted tasks', async () => {
    const tasks$: Numbers = pullFrom(ALL).pipe(rx.tap((n) => n === 5 && pool$.drain()));
    const pool$ = workerPool({ scheduler: tasks$, worker: same(), ...SMALL });
    const run = collect(pool$);
    await settle();
    expect([sorted(run.values), run.ending]).toEqual([ALL.slice(0, 6), 'complete']);
  });

  it('take ends every stage', async () => {
    const source = counted(COUNT);
    const slow = (n: number) => wait(1000).then(() => n);
    const run = collect(pullFrom(source).pipe(solveWith(same(), SMALL), mapAsync(slow), rx.take(3)));
    await settle();
    expect([run.ending, run.values.length, source.released, vi.getTimerCount()]).toEqual(['complete', 3, 1, 0]);
  });
});

it('pauses in the virtual time of RxJS', () => {
  vi.useRealTimers();
  const pulledAt: number[] = [];
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
  scheduler.run(({ expectObservable }) => {
    const slow = mapAsync((n: number) => rx.of(n).pipe(rx.delay(10)));
    const pipe$ = pullFrom(ALL).pipe(
      rx.tap(() => pulledAt.push(scheduler.now())),
      solveWith(same(), SMALL),
      slow,
    );
    expectObservable(pipe$.pipe(rx.count())).toBe('2000ms (n|)', { n: COUNT });
  });
  expect(pulledAt.at(-1)).toBeGreaterThan(2000 - 10 * BOUND);
});

describe('a source that cannot be paused', () => {
  it('may be a million values ahead', async () => {
    const run = collect(rx.range(0, 1e6).pipe(solveWith(same()), rx.take(3)));
    await settle();
    expect(run.ending).toBe('complete');
  });
});

describe('pullFrom', () => {
  it('stops soon when the rows that pass through an operator turn large', async () => {
    const bytes = new Uint8Array(2 ** 23);
    let large = 0;
    function* rows() {
      for (let id = 0; id < 100; id++) yield { id };
      for (;;) yield { id: large++, bytes };
    }
    const pool = createPool(
      inlineWorker((_: unknown) => 0),
      { size: 1 },
    );
    pool.pause();
    collect(pullFrom(rows).pipe(rx.filter(Boolean), solveWith(pool)));
    await settle();
    expect(large).toBeGreaterThan(0);
    expect(large).toBeLessThan(64);
    await settle(pool.terminate());
  });

  it('emits each value before it takes the next, so a source may reuse its buffer', async () => {
    function* reusing() {
      for (const cell = [0]; (cell[0] as number) < 5; cell[0] = (cell[0] as number) + 1) yield cell;
    }
    const run = collect(pullFrom(reusing).pipe(rx.map(([n]) => n)));
    await settle();
    expect(run.values).toEqual([0, 1, 2, 3, 4]);
  });

  it('forwards an error from its source after the preceding values', async () => {
    const run = collect(
      pullFrom(async function* () {
        yield 1;
        throw 'broken';
      }),
    );
    await settle();
    expect([run.values, run.ending]).toEqual([[1], 'broken']);
  });

  it('lets timers run although its source never ends', async () => {
    vi.useRealTimers();
    const endless = pullFrom(counted(Infinity)).pipe(mapAsync(async (n) => n));
    expect(await rx.lastValueFrom(endless.pipe(rx.takeUntil(rx.timer(20)), rx.count()))).toBeGreaterThan(0);
  });

  it('applies an overflow policy to an Observable', async () => {
    const end = stuck<number>();
    const values$ = new rx.Subject<number>();
    const run = collect(
      pullFrom(values$, { overflow: { strategy: 'drop-oldest', limit: 1 } }).pipe(mapAsync(end.pass)),
    );
    await settle();
    for (const n of ALL) values$.next(n);
    end.release();
    await settle();
    expect(run.values).toEqual([0, COUNT - 1]);
  });

  it('reads a scheduler of fromThread in pages', async () => {
    const source = counted(1000);
    const end = stuck<number>();
    const run = collect(pullFrom(fromThread(exposeScheduler(() => source))).pipe(mapAsync(end.pass)));
    await settle();
    expect(source.pulled).toBe(256);
    end.release();
    await settle();
    expect([run.values.length, run.ending, source.released]).toEqual([1000, 'complete', 1]);
  });

  it('rejects an invalid scheduler', () => {
    expect(() => pullFrom('letters')).toThrow(OptionError);
    expect(() => pullFrom([], { limit: 1 } as never)).toThrow('unknown option "limit"');
  });
});

describe.each<[string, (rows: ReturnType<typeof fromDemand<number>>) => Numbers]>([
  [
    'a pool',
    (scheduler) =>
      workerPool({
        scheduler,
        worker: inlineWorker((n: number) => wait(1).then(() => n)),
        size: 2,
        queueCapacity: 256,
      }),
  ],
  ['pullFrom', (rows) => pullFrom(rows).pipe(mapAsync((n) => wait(1).then(() => n)))],
])('%s requests values from fromDemand', (_, consume) => {
  it.each([
    ['in pages', 1000, Infinity, 12],
    ['again after a short page', 100, 7, Infinity],
  ])('%s', async (_, total, longest, most) => {
    const table = Array.from({ length: total }, (_, n) => n);
    const query = vi.fn((count: number) => wait(2).then(() => table.splice(0, Math.min(count, longest))));
    const rows = fromDemand((demand$) =>
      demand$.pipe(
        rx.concatMap(query),
        rx.takeWhile((page) => page.length > 0),
        rx.concatAll(),
      ),
    );
    const run = collect(consume(rows));
    await settle();
    expect([run.values.length, run.ending]).toEqual([total, 'complete']);
    expect(query.mock.calls.length).toBeLessThanOrEqual(most);
  });
});

it('a source that is slower than the workers is read in pages too', async () => {
  const query = vi.fn((count: number) => rx.interval(2).pipe(rx.take(count)));
  const scheduler = fromDemand((demand$) => demand$.pipe(rx.concatMap(query), rx.take(600)));
  const run = collect(workerPool({ scheduler, worker: same(), size: 1, queueCapacity: 128 }));
  await settle();
  expect(run.values).toHaveLength(600);
  expect(query.mock.calls.length).toBeLessThan(15);
});

describe('mapAsync', () => {
  const DELAYS = [30, 10, 5, 1];
  it.each([
    [{}, [30, 10, 5, 1], 1],
    [{ concurrency: 2 }, [10, 5, 1, 30], 2],
    [{ concurrency: 2, ordered: true }, [30, 10, 5, 1], 2],
  ])('with %j', async (options, expected, most) => {
    const running = { now: 0, most: 0 };
    const call = async (ms: number) => {
      running.most = Math.max(running.most, ++running.now);
      await wait(ms);
      running.now--;
      return ms;
    };
    const run = collect(rx.from(DELAYS).pipe(mapAsync(call, options)));
    await settle();
    expect([run.values, run.ending, running.most]).toEqual([expected, 'complete', most]);
  });

  it('accepts a plain value, treats an array as one result, and flattens an Observable', async () => {
    const returned = ['a', ['b', 'c'], rx.of('d', 'e').pipe(rx.delay(9)), rx.EMPTY, rx.of('f')];
    const run = collect(rx.from(returned).pipe(mapAsync((each) => each, { concurrency: 5, ordered: true })));
    await settle();
    expect([run.values, run.ending]).toEqual([['a', ['b', 'c'], 'd', 'e', 'f'], 'complete']);
  });

  it('gives an aborted signal to a call that first reads it after the unsubscription', async () => {
    const seen: boolean[] = [];
    const subscription = rx
      .of(1)
      .pipe(mapAsync((_, context) => wait(10).then(() => seen.push(context.signal.aborted))))
      .subscribe();
    subscription.unsubscribe();
    await settle();
    expect(seen).toEqual([true]);
  });

  it('emits the results that waited during a pause in the order in which their calls finished', async () => {
    const calls$ = rx.of(0, 30, 20, 10).pipe(mapAsync((ms) => wait(ms).then(() => ms), { concurrency: 4 }));
    const run = collect(calls$.pipe(mapAsync((ms) => wait(100).then(() => ms))));
    await settle();
    expect(run.values).toEqual([0, 10, 20, 30]);
  });

  it('pauses the Observable of a call', () =>
    expectBounded((tasks, slow) =>
      rx.of(1).pipe(
        mapAsync(() => pullFrom(tasks)),
        mapAsync(slow),
      ),
    ));

  it('does not overflow the stack with many synchronous calls', () => {
    const run = collect(
      rx.range(0, 20_000).pipe(
        mapAsync((_, { index }) => index, { concurrency: 10_000, ordered: true }),
        rx.last(),
      ),
    );
    expect(run.values).toEqual([19_999]);
  });

  it.each<[string, Numbers, (n: number) => unknown]>([
    ['a call throws', rx.of(0, 1, 2), () => JSON.parse('')],
    ['a call rejects', rx.of(0, 1, 2), () => Promise.reject(new SyntaxError())],
  ])('errors immediately and aborts the calls in flight if %s', async (_, values$, last) => {
    const signals: AbortSignal[] = [];
    const call = (n: number, { signal }: { signal: AbortSignal }) => {
      signals[n] = signal;
      return n === 0 ? n : n === 1 ? stuck().pass(n) : last(n);
    };
    const run = collect(values$.pipe(mapAsync(call, { concurrency: 2, ordered: true })));
    await settle();
    expect(run.ending).toBeInstanceOf(SyntaxError);
    expect(signals.slice(0, 2).map(({ aborted }) => aborted)).toEqual([false, true]);
  });

  it('emits the results that came before an error of an operator', async () => {
    const run = collect(
      pullFrom(['1', '2', '']).pipe(
        rx.map((text) => JSON.parse(text)),
        mapAsync((n) => n),
      ),
    );
    await settle();
    expect([run.values, run.ending]).toEqual([[1, 2], expect.any(SyntaxError)]);
  });

  it('processes a synchronous source while it emits, as concatMap does', () => {
    const failing$ = rx.concat(
      rx.of(1, 2),
      rx.throwError(() => 'broken'),
    );
    expect(collect(failing$.pipe(mapAsync((n) => rx.of(n))))).toEqual({ values: [1, 2], ending: 'broken' });
    expect(
      collect(
        rx.range(0, 1e9).pipe(
          mapAsync(() => rx.range(0, 1e9)),
          rx.take(2),
        ),
      ).values,
    ).toEqual([0, 1]);
  });

  it('forwards the error of a later call without waiting for earlier calls', async () => {
    const calls = [
      rx.NEVER,
      rx.concat(
        rx.of(1),
        rx.throwError(() => 'broken'),
      ),
    ];
    expect(collect(rx.from(calls).pipe(mapAsync((each) => each, { concurrency: 2, ordered: true }))).ending).toBe(
      'broken',
    );
  });

  it('does not let a waiting later call pause the source of the first call', async () => {
    const shared$ = pullFrom(ALL).pipe(rx.share());
    const half = (rest: number) => shared$.pipe(rx.filter((n) => n % 2 === rest));
    const run = collect(rx.of(0, 1).pipe(mapAsync(half, { concurrency: 2, ordered: true })));
    await settle();
    expect([run.values.length, run.ending]).toEqual([COUNT, 'complete']);
  });

  it('starves no call upstream of a slow stage', async () => {
    async function* letters(letter: string) {
      for (const _ of ALL) yield letter;
    }
    const slow = mapAsync((letter: string) => wait(1).then(() => letter));
    const run = collect(
      rx.of('a', 'b').pipe(
        mapAsync((letter) => pullFrom(ALL).pipe(rx.map(() => letter)), { concurrency: 2 }),
        slow,
      ),
    );
    const generated = collect(rx.of('c').pipe(mapAsync(letters)));
    await settle();
    expect(run.values.slice(0, COUNT).filter((letter) => letter === 'b').length).toBeGreaterThan(COUNT / 4);
    expect(generated.values).toEqual(ALL.map(() => 'c'));
  });

  it('starves neither a generator nor the promises of other calls upstream of a slow stage', async () => {
    async function* letters() {
      for (const _ of ALL) yield 'generated';
    }
    const run = collect(
      pullFrom(ALL).pipe(
        mapAsync((_, { index }) => (index === 0 ? letters() : Promise.resolve('promised')), { concurrency: 4 }),
        mapAsync((word) => wait(1).then(() => word)),
        rx.take(100),
      ),
    );
    await settle();
    for (const word of ['generated', 'promised'])
      expect(run.values.filter((each) => each === word).length).toBeGreaterThan(10);
  });

  it('does not abort the signal of a finished call', async () => {
    const signal = await rx.firstValueFrom(rx.of(1).pipe(mapAsync(async (_, { signal }) => signal)));
    expect(signal.aborted).toBe(false);
  });

  it('names an invalid argument in its error', () => {
    expect(() => mapAsync(String, { concurrency: 0 })).toThrow('concurrency must be a positive integer: got 0');
    expect(() => mapAsync(String, 4 as never)).toThrow('options must be an object: got 4');
    expect(() => mapAsync(undefined as never)).toThrow('the first argument of mapAsync must be a function');
  });
});

describe('a for await loop', () => {
  it('over a piped Observable pauses it, and unsubscribes when it exits', async () => {
    const source = counted(COUNT);
    const piped = pullFrom(source).pipe(rx.map((n) => -n)) as unknown as AsyncIterable<number>;
    const iterator = piped[Symbol.asyncIterator]();
    await iterator.next();
    await settle();
    expect(source.pulled).toBeLessThan(20);
    await iterator.return?.();
    expect(source.released).toBe(1);
  });

  it('gets the values that came before an error', async () => {
    const values: number[] = [];
    const loop = async () => {
      for await (const n of pullFrom(
        rx.concat(
          rx.of(1, 2, 3),
          rx.throwError(() => 'broken'),
        ),
      ))
        values.push(n);
    };
    await expect(loop()).rejects.toBe('broken');
    expect(values).toEqual([1, 2, 3]);
  });

  it('can exit while it waits for a value', async () => {
    const iterator = pullFrom(rx.NEVER)[Symbol.asyncIterator]();
    const step = iterator.next();
    await iterator.return?.();
    expect(await step).toEqual({ done: true, value: undefined });
  });
});
