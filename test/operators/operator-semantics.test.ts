import { createPool, drainOnSignals, mapAsync, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import * as rx from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fakeTimeForEach, settle, wait } from '../support/fake-time.js';
import { collect, counted, stuck } from '../support/pipes.js';
import { emitSignal } from '../support/signals.js';
import { iterateOn, solveOn } from '../support/solve-on.js';
import { waitUntil } from '../support/wait-for.js';

fakeTimeForEach();

type Numbers = rx.Observable<number>;
type Step = rx.MonoTypeOperatorFunction<number>;
const taking = (ms: number) => (n: number) => wait(ms).then(() => n);
const numbers = (count: number) => [...counted(count)];
const SMALL = { size: 1, queueCapacity: 8 };
const quick = inlineWorker(taking(1));

describe('an error', () => {
  const failing = inlineWorker((n: number) => (n < 10 ? n : Promise.reject(new Error('bad row'))));
  it.each<[string, Step]>([
    ['of an upstream pool', solveWith(failing, SMALL)],
    ['of a pool inside a call', (rows$) => rx.of(0).pipe(mapAsync(() => rows$.pipe(solveWith(failing, SMALL))))],
  ])('%s follows the finished results', async (_, solve) => {
    const run = collect(pullFrom(numbers(11)).pipe(solve, mapAsync(taking(100))));
    await settle();
    expect(run).toMatchObject({ values: numbers(10), ending: { name: 'TaskError' } });
  });

  it('of an ordered call follows the results of the earlier calls', async () => {
    const call = (n: number) => wait(n).then(() => (n < 4 ? n : Promise.reject('bad')));
    const run = collect(rx.range(5).pipe(mapAsync(call, { concurrency: 5, ordered: true }), mapAsync(taking(100))));
    await settle();
    expect(run).toEqual({ values: numbers(4), ending: 'bad' });
  });

  it('of an ordered call lets no result overtake a call that has not finished', async () => {
    const call = (n: number) => wait(n === 1 ? 100 : n).then(() => (n < 3 ? n : Promise.reject('bad')));
    const run = collect(rx.range(4).pipe(mapAsync(call, { concurrency: 4, ordered: true })));
    await settle();
    expect(run).toEqual({ values: [0], ending: 'bad' });
  });

  describe.each(['terminate', 'signal'])('caused by %s', (cause) => {
    it.each<[string, Step]>([
      ['nothing', rx.identity],
      ['share', rx.share()],
      ['observeOn', rx.observeOn(rx.asyncScheduler)],
      ['mapAsync', mapAsync(taking(1))],
      ['another pool', solveWith(quick, SMALL)],
      ['pullFrom', pullFrom],
    ])('cancels a downstream call immediately, across %s', async (_, between) => {
      const aborter = new AbortController();
      const pool$ = workerPool({ scheduler: counted(Infinity), worker: quick, ...SMALL, signal: aborter.signal });
      const signals: AbortSignal[] = [];
      const run = collect(
        pool$.pipe(
          between,
          mapAsync((_, { signal }) => stuck().pass(signals.push(signal))),
        ),
      );
      await vi.advanceTimersByTimeAsync(100);
      if (cause === 'signal') aborter.abort('stop');
      else void pool$.terminate('stop');
      await vi.advanceTimersByTimeAsync(100);
      expect([run.ending, signals.map(({ aborted }) => aborted)]).toEqual(['stop', [true]]);
    });
  });
});

describe('a graceful shutdown', () => {
  type Head = (count: Step) => Numbers;
  async function* rows() {
    for (let n = 0; ; n++) yield await taking(1)(n);
  }
  const late = (source$: Numbers) => rx.timer(5).pipe(rx.switchMap(() => source$));
  const batches: Step = rx.pipe(rx.bufferCount(7), rx.concatAll());
  it.each<[string, Head]>([
    ['an async generator', (count) => pullFrom(rows).pipe(count)],
    ['a plain Observable', (count) => rx.interval(1).pipe(count)],
    ['a plain Observable before concatMap', (count) => rx.interval(1).pipe(count, rx.concatMap(taking(2)))],
    ['a plain Observable with takeUntil', (count) => rx.interval(1).pipe(count, rx.takeUntil(rx.NEVER))],
    ['a plain Observable that started late, inside pullFrom', (count) => pullFrom(late(rx.interval(1).pipe(count)))],
    ['two merged sources', (count) => rx.merge(pullFrom(rows), rx.interval(1)).pipe(count)],
    ['two concatenated sources', (count) => rx.concat(pullFrom(rows), pullFrom(rows)).pipe(count)],
    ['a source that started late, inside pullFrom', (count) => pullFrom(late(pullFrom(rows))).pipe(count)],
    ['an upstream pool', (count) => pullFrom(rows).pipe(count, solveWith(inlineWorker(taking(3))))],
    [
      'a shared pool, after share',
      (count) => pullFrom(rows).pipe(solveWith(inlineWorker(taking(3))), rx.share(), count),
    ],
  ])('stops %s, and flushes the buffers on both sides of the pool', async (_, head) => {
    const pool = createPool(quick, SMALL);
    const [pulled, onInterrupted] = [vi.fn(), vi.fn()];
    const run = collect(
      head(rx.tap(pulled)).pipe(batches, solveWith(pool, { onInterrupted }), batches, mapAsync(taking(1))),
    );
    await vi.advanceTimersByTimeAsync(100);
    void pool.close();
    await vi.advanceTimersByTimeAsync(1000);
    expect([run.ending, run.values.length, vi.getTimerCount()]).toEqual(['complete', pulled.mock.calls.length, 0]);
    expect(onInterrupted.mock.calls).toEqual([
      [expect.objectContaining({ done: run.values.length, cancelledTasks: [] })],
    ]);
  });

  const inTwo = (solve: Step) => (shared$: Numbers) =>
    rx.merge(...rx.partition(shared$, (n) => n % 2 === 0).map(solve));
  it.each<[string, (solve: Step) => Step]>([
    ['connect', (solve) => rx.connect(inTwo(solve))],
    ['share', (solve) => rx.pipe(rx.share(), inTwo(solve))],
  ])('finishes what has reached the branches of %s, if they use the pool', async (_, branch) => {
    const pool = createPool(quick, SMALL);
    const pulled = vi.fn();
    const solve: Step = rx.pipe(rx.tap(pulled), batches, solveWith(pool, { onInterrupted: vi.fn() }));
    const run = collect(pullFrom(rows).pipe(branch(solve)));
    await vi.advanceTimersByTimeAsync(100);
    await settle(pool.close());
    expect([run.ending, run.values.length, vi.getTimerCount()]).toEqual(['complete', pulled.mock.calls.length, 0]);
  });

  it.each<[string, Step]>([
    ['mapAsync', mapAsync(taking(8000))],
    ['concatMap', rx.concatMap(taking(400))],
  ])('waits longer than stopTimeout for an upstream %s', async (_, slow) => {
    const source = counted(Infinity);
    const pool$ = workerPool({ scheduler: pullFrom(source).pipe(slow), worker: quick, ...SMALL });
    const run = collect(pool$);
    await vi.advanceTimersByTimeAsync(100);
    pool$.drain();
    await settle();
    expect(run).toEqual({ values: numbers(source.pulled), ending: 'complete' });
  });

  describe.each(['finish', 'cancel'] as const)('with waiting: %s', (waiting) => {
    it.each<[string, (inner: (n: number) => Numbers) => Step]>([
      ['mergeMap', (inner) => rx.mergeMap(inner, 4)],
      ['mapAsync', (inner) => mapAsync(inner, { concurrency: 4 })],
    ])('rejects the next stream of a pipeline that opens one for each value in %s', async (_, flatten) => {
      const pool = createPool(quick, SMALL);
      const source = counted(10_000);
      const solve = solveWith(pool, { onInterrupted: vi.fn() });
      const run = collect(pullFrom(source).pipe(flatten((n) => rx.of(n).pipe(solve))));
      await vi.advanceTimersByTimeAsync(100);
      await settle(pool.close({ waiting }));
      expect([run.ending, source.released]).toMatchObject([{ name: 'PoolClosedError' }, 1]);
      expect(source.pulled).toBeLessThan(200);
    });
  });

  async function* lines() {
    for (const n of counted(5)) yield await taking(7)(n);
  }
  it.each<[string, Numbers]>([
    ['of a stage', pullFrom(counted(Infinity)).pipe(rx.concatMap(() => pullFrom(lines).pipe(rx.count())))],
    ['that emit later', pullFrom(counted(20)).pipe(rx.concatMap(() => pullFrom(lines).pipe(rx.count(), rx.delay(1))))],
    ['of an array', rx.range(9).pipe(rx.mergeMap(() => pullFrom(lines).pipe(rx.count()), 2))],
    ['that are plain Observables', rx.range(9).pipe(rx.mergeMap(() => rx.defer(lines).pipe(rx.count())))],
  ])('creates no task from a truncated aggregate, for inner streams %s', async (_, scheduler) => {
    const pool$ = workerPool({ scheduler, worker: quick, ...SMALL });
    const run = collect(pool$);
    await vi.advanceTimersByTimeAsync(20);
    pool$.drain();
    await settle();
    expect([run.ending, run.values.filter((count) => count !== 5)]).toEqual(['complete', []]);
  });

  it('that cancels waiting tasks flushes its results after stopTimeout, however busy upstream is', async () => {
    const pool$ = workerPool({ scheduler: rx.range(5000).pipe(mapAsync(taking(100))), worker: quick, ...SMALL });
    const run = collect(pool$.pipe(batches));
    await vi.advanceTimersByTimeAsync(350);
    pool$.drain({ waiting: 'cancel' });
    await vi.advanceTimersByTimeAsync(5100);
    expect(run).toMatchObject({ values: [0, 1, 2], ending: { name: 'PoolClosedError', done: 3, cancelled: 1 } });
  });

  it('by a signal waits for a slow sink that keeps saving', async () => {
    const pool$ = workerPool({ scheduler: counted(200), worker: quick, ...SMALL, queueCapacity: 200 });
    drainOnSignals(pool$, { signals: ['SIGUSR2'] });
    const run = collect(pool$.pipe(mapAsync(taking(1000))));
    await vi.advanceTimersByTimeAsync(900);
    emitSignal('SIGUSR2');
    await waitUntil(() => settle().then(() => run.ending !== undefined));
    expect(run).toEqual({ values: numbers(200), ending: 'complete' });
  });

  it('leaves no signal handler for the finished streams of a pipeline that is still open', async () => {
    const listeners = process.listenerCount('SIGUSR2');
    const pool = createPool(quick, SMALL);
    drainOnSignals(pool, { signals: ['SIGUSR2'] });
    const run = rx
      .concat(rx.of(1), rx.NEVER)
      .pipe(mapAsync((n) => solveOn(pool, [n])))
      .subscribe();
    await settle();
    await settle(pool.close());
    expect(process.listenerCount('SIGUSR2')).toBe(listeners);
    run.unsubscribe();
  });

  it('stops an idle source before takeUntil without waiting for a value', async () => {
    const scheduler = pullFrom<number>(rx.NEVER).pipe(rx.takeUntil(rx.NEVER));
    const pool$ = workerPool({ scheduler, worker: quick, ...SMALL });
    const run = collect(pool$);
    pool$.drain();
    await vi.advanceTimersByTimeAsync(100);
    expect(run.ending).toBe('complete');
  });

  it('closes the source only after the call that uses its last value', async () => {
    const source = counted(Infinity);
    const scheduler = pullFrom(source).pipe(mapAsync(() => wait(100).then(() => source.released)));
    const pool$ = workerPool({ scheduler, worker: quick, ...SMALL });
    const run = collect(pool$);
    await vi.advanceTimersByTimeAsync(50);
    pool$.drain();
    await settle();
    expect([run.values, source.released]).toEqual([[0], 1]);
  });

  it('reports no interruption if all input had been read', async () => {
    const pool = createPool(quick, SMALL);
    const onInterrupted = vi.fn();
    const run = collect(pullFrom([1, 2]).pipe(mapAsync(taking(100)), solveWith(pool, { onInterrupted })));
    await vi.advanceTimersByTimeAsync(150);
    await settle(pool.close());
    expect([run.values, onInterrupted.mock.calls]).toEqual([[1, 2], []]);
  });

  describe.each<[string, (save: (n: number) => Promise<number>) => Step]>([
    ['mapAsync', mapAsync],
    ['mapAsync behind share', (save) => rx.pipe(rx.share(), mapAsync(save))],
    ['concatMap', (save) => rx.concatMap(save)],
  ])('by a signal that comes when only %s is left', (_, save) => {
    it.each([
      ['lets it finish', true, { values: [1, 2, 3], ending: 'complete' }],
      ['cancels it at the timeout', false, { values: [], ending: { name: 'AbortError' } }],
    ])('%s', async (_, finishes, expected) => {
      const end = stuck<number>();
      const listeners = process.listenerCount('SIGUSR2');
      const pool$ = workerPool({ ...SMALL, scheduler: [1, 2, 3], worker: quick });
      drainOnSignals(pool$, { signals: ['SIGUSR2'], ...(!finishes && { timeout: 10 }) });
      const run = collect(pool$.pipe(batches, save(end.pass)));
      await vi.advanceTimersByTimeAsync(500);
      expect(process.listenerCount('SIGUSR2')).toBe(listeners + 1);
      emitSignal('SIGUSR2');
      if (finishes) end.release();
      await waitUntil(() => settle().then(() => run.ending !== undefined));
      expect(run).toMatchObject(expected);
      expect(process.listenerCount('SIGUSR2')).toBe(listeners);
    });
  });
});

it('solveWith(worker) gives each subscriber its own pool', async () => {
  let callers = 0;
  const results$ = rx.defer(() => rx.range(10 * callers++, 2)).pipe(solveWith(quick, SMALL));
  const [first, second] = [collect(results$), collect(results$)];
  await settle();
  expect([first.values, second.values]).toEqual([
    [0, 1],
    [10, 11],
  ]);
});

it.each<[string, (busy$: Numbers, side$: Numbers) => Numbers]>([
  ['merge', (busy$, side$) => rx.merge(busy$, side$.pipe(rx.ignoreElements()))],
  ['takeUntil', (busy$, side$) => busy$.pipe(rx.takeUntil(side$.pipe(rx.last())))],
])('a side input of %s whose values never arrive is not paused', async (_, combine) => {
  const side = counted(200);
  const run = combine(rx.concat(rx.range(100), rx.NEVER), pullFrom(side))
    .pipe(mapAsync(stuck().pass))
    .subscribe();
  await vi.advanceTimersByTimeAsync(10);
  expect(side.pulled).toBe(200);
  run.unsubscribe();
});

describe('like a for await loop', () => {
  async function* reusing() {
    const buffer = new Uint8Array(1);
    for (const n of counted(5)) yield buffer.fill(n);
  }
  const readLate = (buffer: Uint8Array) => wait(8000).then(() => buffer[0]);
  async function* loop() {
    for await (const buffer of pullFrom(reusing)) yield await readLate(buffer);
  }
  it.each<[string, rx.Observable<unknown>]>([
    ['mapAsync', pullFrom(reusing).pipe(rx.filter(Boolean), mapAsync(readLate))],
    ['a loop over pullFrom', rx.defer(loop)],
  ])('%s reads nothing ahead, however long a call takes', async (_, values$) => {
    const run = collect(values$);
    await settle();
    expect(run.values).toEqual(numbers(5));
  });

  it.each([rx.of(0), rx.timer(5)])('mapAsync finalizes a call before it starts the next', async (inner$) => {
    const log: string[] = [];
    const call = (n: number) => {
      log.push(`start ${n}`);
      return inner$.pipe(rx.finalize(() => log.push(`end ${n}`)));
    };
    collect(rx.of(1, 2).pipe(mapAsync(call)));
    await settle();
    expect(log).toEqual(['start 1', 'end 1', 'start 2', 'end 2']);
  });

  const instant = inlineWorker((n: number) => n);
  it.each<[string, Step]>([
    ['mapAsync', mapAsync(taking(300))],
    ['concatMap', rx.concatMap(taking(300))],
    ['a shared mapAsync', rx.pipe(rx.share(), mapAsync(taking(300)))],
    ['a pool', solveWith(inlineWorker(taking(300)), { size: 1 })],
    ['a fast pool before mapAsync', rx.pipe(solveWith(instant, { size: 2 }), mapAsync(taking(300)))],
    [
      'a loop over iterate',
      (tasks$) => pullFrom(iterateOn(createPool(instant, { size: 2 }), tasks$)).pipe(mapAsync(taking(300))),
    ],
  ])('%s that consumes steadily does not trip an upstream timeout', async (_, consume) => {
    const error = vi.fn();
    const run = collect(
      pullFrom(counted(Infinity)).pipe(rx.timeout({ each: 1500 }), rx.tap({ error }), consume, rx.take(150)),
    );
    await settle();
    expect([error.mock.calls, run.ending]).toEqual([[], 'complete']);
  });
});

describe('a dropping overflow strategy', () => {
  const overflow = { strategy: 'drop-oldest', limit: 1 } as const;
  const keepLatest: Step = (events$) => pullFrom(events$, { overflow });
  const slow = inlineWorker(taking(1000));
  it.each<[string, Step]>([
    ['directly before the pool', rx.pipe(keepLatest, solveWith(slow, { size: 1 }))],
    [
      'after mapAsync',
      rx.pipe(
        mapAsync(async (n: number) => n),
        keepLatest,
        solveWith(slow, { size: 1 }),
      ),
    ],
    ['after pullFrom', (events$) => pullFrom(events$).pipe(keepLatest, solveWith(slow, { size: 1 }))],
    ['on pullFrom', (events$) => pullFrom(events$, { overflow }).pipe(rx.map(Number), solveWith(slow, { size: 1 }))],
  ])('%s runs only the first and the latest event', async (_, solve) => {
    const run = collect(rx.interval(10).pipe(rx.take(60), solve));
    await settle();
    expect(run).toEqual({ values: [0, 59], ending: 'complete' });
  });

  it.each([mapAsync(taking(900)), rx.concatMap(taking(900))])(
    'does not collect stale results before a slow consumer',
    async (save) => {
      const run = collect(rx.interval(10).pipe(rx.take(60), keepLatest, solveWith(quick, { size: 1 }), save));
      await settle();
      expect([run.values.length <= 7, run.values.at(-1)]).toEqual([true, 59]);
    },
  );

  it('with a large limit counts the queue, in which tasks can still overtake each other', async () => {
    const options = { size: 1, priority: Number };
    const events$ = pullFrom(rx.range(500), { overflow: { strategy: 'drop-newest', limit: 200 } });
    const run = collect(events$.pipe(solveWith(quick, options)));
    await settle();
    expect([run.values.length, run.values[0]]).toEqual([201, 20]);
  });

  it('with a small limit is rejected together with priorities', () => {
    expect(() => rx.of(1).pipe(keepLatest, solveWith(quick, { priority: Number }))).toThrow(
      /overflow.strategy.*priority/,
    );
  });
});
