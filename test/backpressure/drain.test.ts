// The rules of a graceful shutdown, as the guide lists them.
import fc from 'fast-check';
import { createPool, mapAsync, type Pool, PoolClosedError, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import * as rx from 'rxjs';
import { beforeEach, describe, expect, it, type MockInstance, vi } from 'vitest';
import { elapse, inFakeTime } from '../support/model/fake-time.js';
import { collect, counted, fakeTimeForEach, settle } from '../support/pipes.js';
import { runs, runsMs } from '../support/property-runs.js';
import { spyOnWarnings } from '../support/warnings.js';

type Numbers = rx.Observable<number>;
type Step = rx.MonoTypeOperatorFunction<number>;
type Flatten = <R>(project: (value: number) => rx.Observable<R>) => rx.OperatorFunction<number, R>;

const taking = (ms: number) => (n: number) => elapse(ms).then(() => n);
const numbers = (count: number) => [...counted(count)];
const sorted = (values: readonly number[]) => values.toSorted((a, b) => a - b);
const worker = inlineWorker(taking(1));
const SMALL = { size: 1, queueCapacity: 4 };
/** Longer than the default `stopTimeout`. */
const SLOW_MS = 7_000;

let warnings: MockInstance;
beforeEach(() => {
  warnings = spyOnWarnings();
});

describe('a job over files of lines that is stopped at any point', () => {
  const LINES = 30;
  const linesOf = (file: number) => numbers(LINES).map((line) => file * LINES + line);

  interface Job {
    /** Reads the lines of a file on demand. */
    lines(file: number): Numbers;
    /** Reads all lines of a file at once. */
    page(file: number): number[];
    solve: Step;
    flatten: Flatten;
  }

  const HEADS = {
    pullFrom: (files$) => files$,
    'merged with an interval': (files$) => rx.merge(files$, rx.interval(3000).pipe(rx.ignoreElements())),
    'followed by silence': (files$) => files$.pipe(rx.concatWith(rx.NEVER)),
    repeated: (files$) => files$.pipe(rx.repeat({ delay: 1e8 })),
    shared: (files$) => files$.pipe(rx.share()),
    'shared after defer': (files$) => rx.defer(() => files$).pipe(rx.share()),
    'with a notifier': (files$) => files$.pipe(rx.takeUntil(new rx.Subject())),
  } satisfies Record<string, Step>;

  const STEPS = {
    concatMap: (ms) => rx.concatMap(taking(ms)),
    'concatMap of a timer': (ms) => rx.concatMap((n) => rx.timer(ms).pipe(rx.map(() => n))),
    mapAsync: (ms) => mapAsync(taking(ms)),
    observeOn: (ms) => rx.observeOn(rx.asyncScheduler, ms),
    bufferCount: () => rx.pipe(rx.bufferCount(3), rx.concatAll()),
    share: () => rx.share(),
    connect: (ms) => rx.connect((shared$) => shared$.pipe(rx.concatMap(taking(ms)))),
    'a custom operator': (ms) => (source$) =>
      new rx.Observable((out) =>
        source$.subscribe({
          next: (n) => void elapse(ms).then(() => out.next(n)),
          error: (error) => out.error(error),
          complete: () => void elapse(ms).then(() => out.complete()),
        }),
      ),
  } satisfies Record<string, (ms: number) => Step>;

  const whole = rx.pipe(
    rx.toArray<number>(),
    rx.tap<number[]>((lines) => expect(lines).toHaveLength(LINES)),
    rx.concatAll(),
  );

  /** Each turns files into solved lines, in order. These finish every file that was read. */
  const FINISHING = {
    'fetched pages': ({ page, solve }) =>
      rx.pipe(
        rx.concatMap(async (file: number) => page(file)),
        rx.mergeAll(),
        solve,
      ),
    'an aggregate before the pool': ({ flatten, lines, solve }) =>
      rx.pipe(
        flatten((file) => lines(file).pipe(whole)),
        solve,
      ),
    'an aggregate of results': ({ flatten, lines, solve }) => flatten((file) => lines(file).pipe(solve, whole)),
    'an aggregate of inner streams': ({ flatten, lines, solve }) =>
      flatten((file) =>
        lines(file).pipe(
          rx.concatMap((line) => rx.of(line).pipe(solve)),
          whole,
        ),
      ),
    'a stream for each page': ({ flatten, page, solve }) => flatten((file) => rx.from(page(file)).pipe(solve)),
  } satisfies Record<string, (job: Job) => Step>;

  const SHAPES = {
    ...FINISHING,
    'an inner source': ({ flatten, lines, solve }) => rx.pipe(flatten(lines), solve),
    'an inner source with batches': ({ flatten, lines, solve }) =>
      rx.pipe(
        flatten((file) => lines(file).pipe(rx.bufferCount(4), rx.concatAll())),
        solve,
      ),
    'an inner stream': ({ flatten, lines, solve }) => flatten((file) => lines(file).pipe(solve, rx.map(Number))),
  } satisfies Record<string, (job: Job) => Step>;

  const FLATTEN: Record<'concatMap' | 'mapAsync', Flatten> = { concatMap: rx.concatMap, mapAsync };

  const keyOf = <O extends object>(choices: O) => fc.constantFrom(...(Object.keys(choices) as (keyof O)[]));
  const anyScenario = fc.record({
    files: fc.integer({ min: 1, max: 5 }),
    head: keyOf(HEADS),
    steps: fc.array(fc.record({ name: keyOf(STEPS), ms: fc.constantFrom(1, 20, SLOW_MS) }), { maxLength: 2 }),
    shape: keyOf(SHAPES),
    flatten: keyOf(FLATTEN),
    /** The pool is stopped this long after that line was read. */
    stop: fc.record({ line: fc.nat(2 * LINES), ms: fc.constantFrom(0, 1, 10) }),
  });
  type Scenario = typeof anyScenario extends fc.Arbitrary<infer S> ? S : never;

  /** Inner streams that no stage visibly feeds count as requests, which a closing pool rejects. */
  function servesRequests({ head, steps, shape }: Scenario): boolean {
    const names = steps.map(({ name }) => name);
    const isMulticast = names.includes('share') || names.includes('connect');
    const hidesStage =
      head === 'shared after defer' ||
      names.includes('a custom operator') ||
      (head === 'merged with an interval' && isMulticast);
    return hidesStage && /stream|results/.test(shape);
  }
  const scenario = anyScenario.filter((given) => !servesRequests(given));

  /** Runs the job beside an import that sends its first rows to the same pool, through a Subject. */
  const run = (given: Scenario, stop: (pool: Pool<number, number>) => Promise<void>, handler: Step = rx.identity) =>
    inFakeTime(async () => {
      const pool = createPool(worker, SMALL);
      const log = {
        files: [] as number[],
        lines: [] as number[],
        saved: [] as number[],
        reports: [] as PoolClosedError[],
      };
      const stopLine = given.stop.line % (LINES * Math.min(2, given.files));
      const stopped = new rx.AsyncSubject<void>();
      const read = (line: number): number => {
        if (log.lines.push(line) === stopLine + 1)
          rx.from(elapse(given.stop.ms).then(() => stop(pool))).subscribe(stopped);
        return line;
      };
      function* files() {
        // Three files fill the buffer of `bufferCount`, which an endless head would never flush.
        for (const file of numbers(3 * given.files)) yield log.files.push(file) - 1;
      }
      function* lines(file: number) {
        for (const line of linesOf(file)) yield read(line);
      }
      const onInterrupted = (report: PoolClosedError) => void log.reports.push(report);
      const job: Job = {
        lines: (file) => pullFrom(lines(file)),
        page: (file) => linesOf(file).map(read),
        solve: rx.pipe(solveWith(pool, { ordered: true, onInterrupted }), handler),
        flatten: FLATTEN[given.flatten],
      };
      const files$ = given.steps.reduce<Numbers>(
        (source$, { name, ms }) => source$.pipe(STEPS[name](ms)),
        HEADS[given.head](pullFrom(files)),
      );

      const bus$ = new rx.Subject<number>();
      collect(bus$.pipe(solveWith(pool, { onInterrupted() {} })));
      const preview = rx.tap((row: number) => row < 3 && bus$.next(row));
      const imported = rx.lastValueFrom(pullFrom(counted(10)).pipe(mapAsync(taking(2000)), preview, rx.count()));

      const error = await files$
        .pipe(SHAPES[given.shape](job))
        .forEach((line) => void log.saved.push(line))
        .catch((thrown) => thrown);
      await rx.lastValueFrom(stopped);
      expect(await imported).toBe(10);
      expect(log.saved).toEqual(numbers(log.saved.length));
      return { ...log, error };
    });

  it('by close() finishes what it has read, without gaps or partial aggregates', { timeout: runsMs(120_000) }, () =>
    fc.assert(
      fc.asyncProperty(scenario, async (given) => {
        const { files, lines, saved, reports, error } = await run(given, (pool) => pool.close());
        expect(error).toBeUndefined();
        const isSkipped = reports.some(({ message }) => message.includes('before this stream was started'));
        const skipped = reports.flatMap(({ cancelledTasks }) => cancelledTasks);
        // Only a pool that has no open stream stops its workers while an enclosing pipeline holds values.
        if (!isSkipped) expect([saved, skipped]).toEqual([lines, []]);
        if (given.shape in FINISHING && !isSkipped) expect(saved).toEqual(files.flatMap(linesOf));
        if (saved.length < 3 * given.files * LINES) expect(reports).not.toEqual([]);
      }),
      runs(800),
    ),
  );

  it(
    "with waiting: 'cancel' reports the rest, or errors instead of a partial aggregate",
    { timeout: runsMs(120_000) },
    () =>
      fc.assert(
        fc.asyncProperty(scenario, async (given) => {
          const { saved, reports, error } = await run(given, (pool) => pool.close({ waiting: 'cancel' }));
          if (error)
            expect([given.shape, String(error)]).toEqual([
              expect.stringMatching('aggregate'),
              expect.stringMatching('aggregate would be incomplete'),
            ]);
          else if (saved.length < 3 * given.files * LINES) expect(reports).not.toEqual([]);
        }),
        runs(400),
      ),
  );

  it('by terminate() ends, although its handlers subscribe again', { timeout: runsMs(120_000) }, () => {
    const handlers = fc.constantFrom<Step>(
      rx.retry(3),
      rx.retry(200),
      rx.catchError(() => rx.EMPTY),
    );
    const shapes = fc.constantFrom<Scenario['shape']>('fetched pages', 'an inner source', 'an inner stream');
    return fc.assert(
      fc.asyncProperty(scenario, shapes, handlers, async (given, shape, handler) => {
        await run({ ...given, shape, head: 'pullFrom', steps: [] }, (pool) => pool.terminate(), handler);
      }),
      runs(100),
    );
  });
});

describe('close()', () => {
  fakeTimeForEach();

  /** Closes a pool 100 ms after a pipeline has started, and returns what the pipeline has emitted. */
  async function closing<V>(pipeline: (solve: Step) => rx.Observable<V>, waiting: 'finish' | 'cancel' = 'finish') {
    const pool = createPool(worker, SMALL);
    const [onInterrupted, closed] = [vi.fn(), vi.fn()];
    const run = collect(pipeline(solveWith(pool, { onInterrupted })));
    await vi.advanceTimersByTimeAsync(100);
    void pool.close({ waiting }).then(closed);
    await settle();
    expect(closed).toHaveBeenCalled();
    return { ...run, isReported: onInterrupted.mock.calls.length > 0 };
  }

  const endless = () => pullFrom(counted(Infinity));
  const slow = taking(SLOW_MS);

  describe('puts no deadline on', () => {
    async function* slowRows(n: number) {
      for (const row of [2 * n, 2 * n + 1]) yield await slow(row);
    }

    it.each<[string, Numbers]>([
      ['concatMap over an array', rx.range(4).pipe(rx.concatMap(slow))],
      ['mergeMap over an array', rx.range(4).pipe(rx.mergeMap(slow))],
      ['a generator in concatMap', pullFrom([0, 1]).pipe(rx.concatMap(slowRows))],
      ['delay', rx.range(4).pipe(rx.delay(SLOW_MS))],
      ['switchMap behind a stage', pullFrom([4]).pipe(rx.switchMap(slow), rx.mergeMap(numbers))],
      [
        'a request before an inner stage',
        pullFrom([4]).pipe(rx.concatMap((n) => rx.from(slow(n)).pipe(mapAsync(numbers), rx.mergeAll()))),
      ],
      [
        'a step before a share of a plain source',
        rx.concat(rx.range(4), rx.NEVER).pipe(rx.concatMap(slow), rx.share()),
      ],
    ])('%s', async (_, source$) => {
      expect(await closing((solve) => source$.pipe(solve))).toMatchObject({ values: numbers(4), ending: 'complete' });
    });

    it('a request inside an inner stream of the pool', async () => {
      const run = await closing((solve) => pullFrom([0, 1]).pipe(rx.concatMap((n) => rx.from(slow(n)).pipe(solve))));
      expect(run).toEqual({ values: [0, 1], ending: 'complete', isReported: false });
    });

    it('the values that wait for their own stream', async () => {
      const source = counted(Infinity);
      const each = (solve: Step) => rx.mergeMap((n: number) => rx.of(n).pipe(solve), 4);
      const { values, ending, isReported } = await closing((solve) => pullFrom(source).pipe(each(solve)));
      expect([sorted(values), ending, isReported]).toEqual([numbers(source.pulled), 'complete', true]);
    });

    it('a step, and says once that it is waiting for it', async () => {
      await closing((solve) => rx.range(4).pipe(rx.concatMap(slow), solve));
      expect(warnings.mock.calls).toEqual([[expect.stringContaining('the steps before stream 1'), expect.anything()]]);
    });
  });

  describe('does not wait for more input from', () => {
    const silent = () => new rx.Subject<number>();
    const spoke = () => new rx.BehaviorSubject(1);

    it.each<[string, (solve: Step) => Numbers]>([
      ['an interval that is merged in', (solve) => rx.merge(endless(), rx.interval(10)).pipe(solve)],
      ['a Subject after startWith', (solve) => silent().pipe(rx.startWith(1), solve)],
      ['a shared merge', (solve) => rx.merge(silent(), endless()).pipe(rx.share(), solve)],
      ['repeat', (solve) => pullFrom([1]).pipe(mapAsync(taking(7)), rx.repeat(), solve)],
      ['repeat behind a share', (solve) => pullFrom([1]).pipe(mapAsync(taking(7)), rx.share(), rx.repeat(), solve)],
      ['repeat with a delay', (solve) => pullFrom([1]).pipe(rx.repeat({ delay: 1e6 }), solve)],
      [
        'repeat in an inner stream',
        (solve) =>
          pullFrom([1]).pipe(
            rx.concatMap(() => rx.interval(7).pipe(rx.repeat())),
            solve,
          ),
      ],
      [
        'a polling inner stream',
        (solve) =>
          pullFrom([1]).pipe(
            rx.concatMap((n) => rx.defer(() => taking(7)(n)).pipe(rx.repeat({ delay: 7 }))),
            solve,
          ),
      ],
      ['silent Subjects for a list of topics', (solve) => rx.of(1, 2).pipe(rx.mergeMap(silent), solve)],
      ['expand', (solve) => rx.of(1).pipe(rx.expand(taking(7)), solve)],
      [
        'switchMap to NEVER',
        (solve) =>
          spoke().pipe(
            rx.switchMap(() => rx.NEVER),
            solve,
          ),
      ],
      ['inner Subjects that have emitted', (solve) => spoke().pipe(rx.mergeMap(spoke), solve)],
      [
        'inner Subjects with a notifier',
        (solve) =>
          spoke().pipe(
            rx.mergeMap(() => spoke().pipe(rx.takeUntil(silent()))),
            solve,
          ),
      ],
      [
        'inner intervals',
        (solve) =>
          endless().pipe(
            rx.concatMap(() => rx.interval(7)),
            solve,
          ),
      ],
      [
        'an idle inner source',
        (solve) =>
          pullFrom([1]).pipe(
            rx.mergeMap(() => pullFrom(silent())),
            solve,
          ),
      ],
      ['an endless call of mapAsync', (solve) => endless().pipe(mapAsync(endless), solve)],
      [
        'an idle inner stream',
        (solve) => pullFrom([1]).pipe(rx.mergeMap(() => silent().pipe(solve, rx.concatMap(slow)))),
      ],
      [
        'a merged stream without output',
        (solve) => rx.merge(silent().pipe(rx.take(0)), endless().pipe(solve, rx.ignoreElements())),
      ],
    ])('%s', async (_, pipeline) => {
      expect(await closing(pipeline)).toMatchObject({ ending: 'complete', isReported: true });
      expect([warnings.mock.calls, vi.getTimerCount()]).toEqual([[], 0]);
    });
  });

  describe('with a multicast source', () => {
    const SHARES: [string, (source$: Numbers) => Numbers][] = [
      ['share', (source$) => source$.pipe(rx.share())],
      ['share after merge', (source$) => rx.merge(source$, rx.EMPTY).pipe(rx.share())],
      ['share after delay', (source$) => source$.pipe(rx.delay(20), rx.share())],
      ['shareReplay', (source$) => source$.pipe(rx.shareReplay(1))],
      ['shareReplay with refCount', (source$) => source$.pipe(rx.shareReplay({ bufferSize: 1, refCount: true }))],
      ['workerPool', (scheduler) => workerPool({ scheduler, worker, ...SMALL })],
    ];

    describe.each(SHARES)('of %s', (_, share) => {
      it.each(['before', 'after'])('leaves it to a consumer that has subscribed %s the pool', async (when) => {
        const shared$ = share(pullFrom(counted(200)).pipe(mapAsync(taking(2))));
        const total$ = shared$.pipe(rx.takeUntil(rx.NEVER), rx.count());
        const other = collect(when === 'before' ? total$ : total$.pipe(rx.subscribeOn(rx.asapScheduler)));
        const run = await closing((solve) => shared$.pipe(solve));
        expect([other.values, run.ending, run.isReported]).toEqual([[200], 'complete', true]);
        expect(run.values.length).toBeLessThan(100);
      });

      it('drains it if all subscribers lead to the pool', async () => {
        const source = counted(Infinity);
        const shared$ = share(pullFrom(source).pipe(mapAsync(taking(30), { concurrency: 4 })));
        const halves = rx.partition(shared$, (n) => n % 2 === 0);
        const run = await closing((solve) => rx.merge(...halves.map(solve)));
        expect([sorted(run.values), run.ending, source.released]).toEqual([numbers(source.pulled), 'complete', 1]);
      });
    });

    it('finishes the results of the same pool, although they have another consumer', async () => {
      const source = counted(Infinity);
      const run = await closing((solve) => {
        const solved$ = pullFrom(source).pipe(solve, rx.share());
        collect(solved$);
        return solved$.pipe(solve);
      });
      expect(run).toMatchObject({ values: numbers(source.pulled), ending: 'complete' });
    });

    it('releases it if the pool is terminated during the drain', async () => {
      const pool = createPool(worker, SMALL);
      const finalize = vi.fn();
      collect(endless().pipe(mapAsync(taking(1e9)), rx.finalize(finalize), rx.share(), solveWith(pool)));
      await settle();
      void pool.close();
      await settle();
      expect(finalize).not.toHaveBeenCalled();
      await settle(pool.terminate());
      expect(finalize).toHaveBeenCalledOnce();
    });

    it('drains groups whose source is a plain Observable', async () => {
      const groups = rx.groupBy((n: number) => n % 3);
      const source$ = rx.concat(rx.range(9), rx.NEVER).pipe(rx.concatMap(taking(60)), groups);
      const run = await closing((solve) => source$.pipe(rx.mergeMap(solve)));
      expect(run).toEqual({ values: numbers(9), ending: 'complete', isReported: true });
    });
  });

  it.each<[string, (solve: Step) => Numbers]>([
    [
      'feeds it through a Subject',
      (solve) => {
        const bus$ = new rx.Subject<number>();
        collect(bus$.pipe(solve));
        return pullFrom(counted(200)).pipe(
          mapAsync(taking(2)),
          rx.tap((n) => bus$.next(n)),
        );
      },
    ],
    [
      'has no further use for it',
      (solve) => pullFrom(counted(200)).pipe(rx.concatMap((n) => (n < 5 ? rx.of(n).pipe(solve) : taking(2)(n)))),
    ],
  ])('does not stop a job that %s', async (_, job) => {
    expect(await closing(job)).toMatchObject({ values: numbers(200), ending: 'complete' });
  });

  it('starts no source that is queued behind one that it has stopped', async () => {
    const opened: number[] = [];
    const open = (file: number) => endless().pipe(rx.tap({ subscribe: () => opened.push(file) }));
    const run = await closing((solve) => pullFrom(counted(500)).pipe(rx.concatMap(open), rx.endWith(-1), solve));
    expect([run.values, run.isReported, opened]).toEqual([numbers(run.values.length), true, [0]]);
    expect(warnings).not.toHaveBeenCalled();
  });

  describe('with an inner stream of the pool that feeds', () => {
    const lines = () => pullFrom(counted(300));
    const AGGREGATES: [string, Step][] = [
      ['count', rx.count()],
      ['a count before finalize', rx.pipe(rx.count(), rx.finalize(rx.noop))],
      [
        'last',
        rx.pipe(
          rx.scan((count) => count + 1, 0),
          rx.last(),
        ),
      ],
      ['a count after a stage', rx.pipe(mapAsync(taking(1)), rx.count())],
      [
        'a count for each group',
        rx.pipe(
          rx.groupBy(() => 0),
          rx.mergeMap(rx.count()),
        ),
      ],
    ];
    const AROUND: [string, (inner$: Numbers) => Numbers][] = [
      ['concatMap behind a stage', (inner$) => pullFrom([1]).pipe(rx.concatMap(() => inner$))],
      ['concatMap over an array', (inner$) => rx.of(1).pipe(rx.concatMap(() => inner$))],
      [
        'switchMap',
        (inner$) =>
          new rx.BehaviorSubject(1).pipe(
            rx.switchMap(() => inner$),
            rx.take(1),
          ),
      ],
      ['mapAsync', (inner$) => rx.of(1).pipe(mapAsync(() => inner$))],
      ['concat', (inner$) => rx.concat(inner$, rx.EMPTY)],
    ];

    describe.each(AGGREGATES)('%s', (_, aggregate) => {
      it.each(AROUND)('runs it to its end inside %s', async (_, around) => {
        const run = await closing((solve) => around(lines().pipe(solve, aggregate)));
        expect(run).toEqual({ values: [300], ending: 'complete', isReported: false });
      });

      it.each(AROUND)("errors it with waiting: 'cancel' inside %s", async (_, around) => {
        const run = await closing((solve) => around(lines().pipe(solve, aggregate)), 'cancel');
        expect(run).toMatchObject({ values: [], ending: expect.any(PoolClosedError) });
      });
    });

    it('an aggregate errors it if its source cannot be paused', async () => {
      const run = await closing((solve) => rx.of(1).pipe(rx.mergeMap(() => rx.interval(7).pipe(solve, rx.count()))));
      expect(run).toMatchObject({ values: [], ending: { message: expect.stringContaining('catchError') } });
    });

    it.each<[string, Step]>([
      ['share', rx.pipe(rx.share(), rx.count())],
      ['connect', rx.connect(rx.count())],
    ])('an aggregate behind %s runs it to its end', async (_, aggregate) => {
      const run = await closing((solve) => pullFrom([1]).pipe(rx.concatMap(() => lines().pipe(solve, aggregate))));
      expect(run).toEqual({ values: [300], ending: 'complete', isReported: false });
    });

    it('forkJoin errors it', async () => {
      const run = await closing((solve) => pullFrom([1]).pipe(rx.concatMap(() => rx.forkJoin([lines().pipe(solve)]))));
      expect(run).toMatchObject({ values: [], ending: expect.any(PoolClosedError) });
    });

    it.each<[string, (lines$: Numbers, done$: Numbers) => Numbers]>([
      ['concat', (lines$, done$) => rx.concat(lines$, done$)],
      ['concatWith', (lines$, done$) => lines$.pipe(rx.concatWith(done$))],
    ])('%s does not continue after lines that were not read', async (_, andThen) => {
      const job = (solve: Step) => (file: number) => andThen(lines().pipe(solve, rx.ignoreElements()), rx.of(file));
      const run = await closing((solve) => pullFrom([1, 2, 3]).pipe(rx.concatMap(job(solve))));
      expect(run).toEqual({ values: [], ending: 'complete', isReported: true });
    });

    it('a buffer flushes it', async () => {
      const run = await closing((solve) =>
        pullFrom([1]).pipe(rx.concatMap(() => lines().pipe(solve, rx.bufferCount(1000)))),
      );
      expect(run).toMatchObject({ values: [expect.arrayContaining([0, 50])], ending: 'complete' });
    });
  });

  it('stops a stream whose total is outermost, across operators that subscribe to other Observables', async () => {
    const total = rx.pipe(rx.count(), rx.startWith(0), rx.map(Number), rx.takeUntil(new rx.Subject()));
    const run = await closing((solve) => endless().pipe(solve, total));
    expect(run).toEqual({ values: [0, expect.any(Number)], ending: 'complete', isReported: true });
  });
});

describe('a subscription to a pool that has ended', () => {
  fakeTimeForEach();

  async function terminated() {
    const pool = createPool(worker, SMALL);
    await settle(pool.terminate());
    return solveWith(pool);
  }

  it.each<[string, Step]>([
    ['directly', rx.identity],
    ['behind operators', rx.pipe(rx.map(Number), mapAsync(taking(1)))],
    ['behind merge', (source$) => rx.merge(rx.NEVER, source$)],
  ])('errors at once, and reads nothing from a pulled source: %s', async (_, between) => {
    const source = counted(10);
    const run = collect(pullFrom(source).pipe(between, await terminated()));
    expect(run.ending).toBeInstanceOf(PoolClosedError);
    await settle();
    expect(source.pulled).toBe(0);
  });

  it('errors once for each value of a pushed source, under a handler that subscribes again', async () => {
    const actions$ = new rx.Subject<number>();
    const [errors, dropped] = [vi.fn(), vi.fn()];
    const again = rx.pipe(
      rx.tap<number>({ error: errors }),
      rx.catchError((_, caught$) => caught$),
    );
    collect(pullFrom(actions$, { onDropped: dropped }).pipe(await terminated(), again));
    expect(errors).not.toHaveBeenCalled();
    for (const action of [1, 2, 3]) actions$.next(action);
    expect([errors.mock.calls.length, dropped.mock.calls]).toEqual([3, [[1], [2], [3]]]);
  });

  it('does not overflow the stack in a long queue of concatMap', async () => {
    const pool = createPool(inlineWorker(taking(1e6)), SMALL);
    const skipFailed = (n: number) =>
      rx.of(n).pipe(
        solveWith(pool),
        rx.catchError(() => rx.of(n)),
      );
    const run = collect(rx.range(5000).pipe(rx.concatMap(skipFailed), rx.count()));
    await settle(pool.terminate());
    expect(run).toEqual({ values: [5000], ending: 'complete' });
  });
});
