/** Pipes that keep values in the same way. Whether they are bounded is measured, not written here. */
export interface Row {
  /** Code: operators that are applied to `a$`, or an Observable. It may use RxJS and the names of `measure.ts`. */
  readonly pipes: readonly string[];
  /** What the pipes keep in memory. */
  readonly holds: string;
  /** The first and the last cell in the table of the guide "Backpressure", which omits strictly bounded pipes. */
  readonly shown?: readonly [operators: string, advice: string];
  /** A soft limit gives way only after longer than the measurement stalls, so it is measured as bounded. */
  readonly isSoft?: true;
  /** Code that must be bounded. */
  readonly instead?: readonly string[];
}

export const ROWS: readonly Row[] = [
  {
    pipes: [
      'bufferCount(3)',
      'windowCount(5), mergeAll()',
      'pairwise()',
      'skipLast(5)',
      'takeLast(5)',
      'shareReplay(5)',
      'publishReplay(5), refCount()',
    ],
    holds: 'the specified number of values',
  },
  {
    pipes: [
      'scan(newer)',
      'reduce(newer)',
      'last()',
      'min()',
      'max()',
      'single(isFirst)',
      'distinctUntilChanged()',
      "distinctUntilKeyChanged('id')",
    ],
    holds: 'one value, or what your function collects',
  },
  {
    pipes: [
      'auditTime(5)',
      'debounceTime(5)',
      'sampleTime(5)',
      'throttleTime(5)',
      'audit(slow)',
      'debounce(slow)',
      'sample(tick$)',
      'throttle(slow)',
    ],
    holds: 'one value; drops the others',
  },
  {
    pipes: [
      'switchMap(slow)',
      'switchMapTo(b$)',
      'map(slow), switchAll()',
      'switchScan(slow, 0)',
      'exhaustMap(slow)',
      'map(slow), exhaustAll()',
      'map(slow), exhaust()',
    ],
    holds: 'one inner source; drops the others',
  },
  {
    pipes: ['concatMap((x) => [x, x])', 'mergeMap((x) => [x, x])', 'bufferCount(3), concatAll()'],
    holds: 'nothing, because the inner sources complete synchronously',
  },
  {
    pipes: [
      'merge(a$, b$)',
      'mergeWith(b$)',
      'concat(a$, b$)',
      'concatWith(b$)',
      'race(a$, b$)',
      'raceWith(b$)',
      'of(a$, b$).pipe(mergeAll())',
      'timer(5).pipe(switchMap(() => a$))',
      'defer(() => a$)',
      'iif(() => true, a$, b$)',
      'using(noop, () => a$)',
      'subscribeOn(asyncScheduler)',
    ],
    holds: 'nothing; each source is paused',
  },
  {
    pipes: [
      'combineLatest([a$, b$])',
      'combineLatestWith(b$)',
      'of(a$, b$).pipe(combineLatestAll())',
      'of(a$, b$).pipe(combineAll())',
      'withLatestFrom(b$)',
      'forkJoin([a$, b$])',
    ],
    holds: 'the latest value of each source',
  },
  {
    pipes: [
      'failing$.pipe(catchError(() => b$))',
      'failing$.pipe(retry({ count: 1, delay: 5 }))',
      'failing$.pipe(retryWhen(take(2)))',
      'onErrorResumeNext(failing$, b$)',
      'onErrorResumeNextWith(b$)',
      'repeat(2)',
      'repeatWhen(take(2))',
      'NEVER.pipe(timeout({ first: 5, with: () => a$ }))',
      'NEVER.pipe(timeoutWith(5, a$))',
    ],
    holds: 'nothing; the next source is paused too',
  },
  { pipes: ['takeUntil(NEVER)', 'skipUntil(of(0))'], holds: 'nothing' },
  {
    pipes: [
      'share()',
      'connect((x$) => merge(x$, x$))',
      'connected(connectable(a$))',
      'merge(...partition(a$, isFirst))',
      'publish(), refCount()',
      'publishBehavior(0), refCount()',
      'publishLast(), refCount()',
      'multicast(new Subject()), refCount()',
    ],
    holds: 'the backlog of the slowest subscriber',
    shown: ['`share`, `connect`, `partition`', ''],
    isSoft: true,
  },
  {
    pipes: [
      'groupBy((x) => x.id % 5), mergeAll()',
      'groupBy((x) => x.id % 5), mergeMap(mapAsync(slow))',
      'window(tick$), mergeAll()',
      'windowTime(5), mergeAll()',
      'windowWhen(() => tick$), mergeAll()',
      'windowToggle(of(0), () => NEVER), mergeAll()',
    ],
    holds: 'a backlog for each group or window',
    shown: ['`groupBy`, `window`, `windowTime`', ''],
    isSoft: true,
  },
  {
    pipes: ['delay(5)', 'delayWhen(slow)', 'observeOn(asyncScheduler)'],
    holds: 'all values that arrive during the delay',
    shown: ['`delay`, `delayWhen`, `observeOn`', '`mapAsync`'],
    instead: ['mapAsync(slow, { concurrency: 10, ordered: true })'],
  },
  {
    pipes: [
      'bufferTime(2)',
      'buffer(tick$)',
      'bufferWhen(() => tick$)',
      'bufferToggle(tick$.pipe(startWith(0)), () => tick$)',
    ],
    holds: 'all values of a period',
    shown: ['`bufferTime`, `buffer`, `bufferWhen`, `bufferToggle`', '`batch` with `time`'],
    instead: ['batch({ count: 3, time: 2 })'],
  },
  {
    pipes: ['mergeMap(slow)', 'flatMap(slow)', 'map(slow), mergeAll()', 'mergeScan((_, x) => slow(x), 0)'],
    holds: 'all calls in progress',
    shown: ['`mergeMap`, `mergeAll` or `mergeScan` without a concurrency', '`mapAsync`'],
    instead: ['mapAsync(slow, { concurrency: 10 })'],
  },
  {
    pipes: ['share(), delay(5)', 'delay(5), share()'],
    holds: 'the whole backlog',
    shown: ['`share` together with `delay`', '`mapAsync` in place of `delay`'],
    instead: ['share(), mapAsync(slow, { concurrency: 10, ordered: true })'],
  },
  {
    pipes: ['concatMap(slow)', 'concatMapTo(slow(0))', 'map(slow), concatAll()'],
    holds: 'a queue',
    shown: ['`concatMap`, `concatAll`', '`mapAsync`'],
    isSoft: true,
    instead: ['mapAsync(slow)'],
  },
  {
    pipes: ['mergeMap(slow, 2)', 'mergeMapTo(slow(0), 2)', 'map(slow), mergeAll(2)'],
    holds: 'a queue',
    shown: ['`mergeMap` or `mergeAll` with a concurrency', '`mapAsync`'],
    isSoft: true,
    instead: ['mapAsync(slow, { concurrency: 2 })'],
  },
  {
    pipes: [
      '(x$) => new Observable((out) => x$.subscribe({ next: (x) => out.next(x), complete: () => out.complete() })), concatMap(slow)',
    ],
    holds: 'a queue that Rearguard cannot see',
    shown: ['`concatMap` after `new Observable`', '`mapAsync`'],
    instead: [
      '(x$) => new Observable((out) => x$.subscribe({ next: (x) => out.next(x), complete: () => out.complete() })), mapAsync(slow)',
    ],
  },
  {
    pipes: ['connect((x$) => x$.pipe(concatMap(slow)))', 'connect((x$) => merge(x$, x$)), concatMap(slow)'],
    holds: 'a queue that Rearguard cannot see',
    shown: ['`concatMap` inside or after `connect`', '`mapAsync`'],
    instead: ['connect((x$) => x$.pipe(mapAsync(slow)))'],
  },
  {
    pipes: ['merge(a$, EMPTY).pipe(share(), concatMap(slow))', 'defer(() => a$).pipe(share(), concatMap(slow))'],
    holds: 'a queue that Rearguard cannot see',
    shown: ['`concatMap` after a shared `merge` or `defer`', '`mapAsync`'],
    instead: ['defer(() => a$).pipe(share(), mapAsync(slow))'],
  },
  {
    pipes: ['concatMap((x) => pullFrom([x])), share()'],
    holds: 'the whole backlog',
    shown: ['`share` after a `concatMap` that returns `pullFrom(array)`', 'the array itself'],
    instead: ['concatMap((x) => [x]), share()'],
  },
  {
    pipes: [
      'zip(a$, slower$)',
      'zipWith(slower$)',
      'of(a$, slower$).pipe(zipAll())',
      'sequenceEqual(slower$, () => true)',
    ],
    holds: 'all unmatched values of the faster source',
    shown: ['`zip`, `zipWith`, `sequenceEqual`', '`mapAsync` that awaits an iterator of the slower source'],
    instead: ['mapAsync(async (x) => [x, (await slowerIterator.next()).value])'],
  },
  {
    pipes: ['toArray()'],
    holds: 'all values',
    shown: ['`toArray`', '`bufferCount` or `reduce`'],
    instead: ['bufferCount(3)', 'reduce(newer)'],
  },
  {
    pipes: ['distinct()'],
    holds: 'all keys',
    shown: ['`distinct`', 'its `flushes` argument'],
    instead: ['distinct(undefined, tick$)', 'distinctUntilChanged()'],
  },
  {
    pipes: ['shareReplay()', 'publishReplay(), refCount()'],
    holds: 'all values',
    shown: ['`shareReplay()`', '`shareReplay(count)`'],
    instead: ['shareReplay(5)'],
  },
  {
    pipes: ['groupBy((x) => x), mergeAll()'],
    holds: 'a group for each key',
    shown: ['`groupBy` with ever new keys', 'its `duration` option, unless you debounce in each group'],
    instead: ['groupBy((x) => x, { duration: take(1) }), mergeAll()'],
  },
  {
    pipes: [
      'from(values())',
      'scheduled(values(), asapScheduler)',
      'range(0, n).pipe(map(make))',
      'generate(0, (i) => i < n, (i) => i + 1).pipe(map(make))',
    ],
    holds: 'the whole backlog',
    shown: ['`from`, `range`, `generate`, `scheduled`', '`pullFrom`'],
    instead: ['pullFrom(values)'],
  },
  {
    pipes: ['of(0).pipe(expand(nextPage))'],
    holds: 'the whole backlog',
    shown: ['`expand`', '`pullFrom` with a generator'],
    instead: ['pullFrom(async function* () { yield* values(); })'],
  },
  {
    pipes: ['interval(1).pipe(take(n), map(make))', "fromEvent(emitter, 'data')"],
    holds: 'the whole backlog',
    shown: ['`interval`, `fromEvent`', '`pullFrom` with `overflow`'],
    instead: ["pullFrom(fromEvent(emitter, 'data'), { overflow: { strategy: 'drop-oldest', limit: 10 } })"],
  },
];

/** The exports of RxJS that hold no values of a source and subscribe to no inner source. */
export const HOLD_NOTHING: readonly string[] = [
  // Operators.
  'count defaultIfEmpty dematerialize elementAt endWith every filter finalize find findIndex first ignoreElements',
  'isEmpty map mapTo materialize pluck skip skipWhile startWith take takeWhile tap throwIfEmpty timeInterval timestamp',
  // Sources that emit their arguments or events. Like `from` and `fromEvent`, they cannot be paused.
  'animationFrames bindCallback bindNodeCallback empty EMPTY fromEventPattern never NEVER of pairs throwError timer',
  // Neither operators nor creation functions.
  'config firstValueFrom identity isObservable lastValueFrom noop observable pipe',
  'animationFrame animationFrameScheduler asap asapScheduler async asyncScheduler queue queueScheduler',
].flatMap((names) => names.split(' '));
