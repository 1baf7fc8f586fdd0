import * as fc from 'fast-check';
import * as rx from 'rxjs';

export type Step = rx.OperatorFunction<number, number>;

/** Hashes a list of numbers. The result depends on their order. */
export const mix = (...numbers: number[]): number =>
  numbers.reduce((mixed, n) => Math.imul(mixed ^ n, 0x9e3779b1) >>> 12, 1);

/** Between zero and `most` numbers. */
export const several = (n: number, most: number): number[] =>
  Array.from({ length: n % (most + 1) }, (_, at) => mix(n, at));

const failAt = (last: number): Step =>
  rx.map((n, at) => {
    if (at === last) throw new Error('enough');
    return n;
  });

/** Operators that hold a bounded number of values and do not depend on timing. `k` is 2 to 4. */
export const OPERATORS = {
  map: (k) => rx.map((n, at) => mix(n, at, k)),
  filter: (k) => rx.filter((n) => n % k > 0),
  scan: () => rx.scan((sum, n) => mix(sum, n), 0),
  bufferCount: (k) =>
    rx.pipe(
      rx.bufferCount(k),
      rx.map((all) => mix(...all)),
    ),
  windowCount: (k) => rx.pipe(rx.windowCount(k), rx.concatAll()),
  pairwise: () =>
    rx.pipe(
      rx.pairwise(),
      rx.map((pair) => mix(...pair)),
    ),
  groupBy: (k) =>
    rx.pipe(
      rx.groupBy((n) => n % k),
      rx.mergeAll(),
    ),
  skip: (k) => rx.skip(5 * k),
  take: (k) => rx.take(40 * k),
  concatMap: (k) => rx.concatMap((n) => several(n, k)),
  mergeMap: (k) => rx.mergeMap((n) => several(n, k)),
  switchMap: (k) => rx.switchMap((n) => several(n, k)),
  distinctUntilChanged: (k) => rx.distinctUntilChanged((one, other) => one % k === other % k),
  startWith: (k) => rx.startWith(...Array.from({ length: 8 * k }, (_, at) => at)),
  endWith: (k) => rx.endWith(k),
  defer: () => (source$) => rx.defer(() => source$),
  catchError: (k) =>
    rx.pipe(
      failAt(50 * k),
      rx.catchError(() => rx.of(k)),
    ),
  share: () => rx.share(),
  observeOn: () => rx.observeOn(rx.asapScheduler),
} satisfies Record<string, (k: number) => Step>;

const between = (min: number, max: number) => fc.integer({ min, max });

const operators = (...without: string[]) =>
  fc.array(
    fc.record({
      name: fc.constantFrom(
        ...(Object.keys(OPERATORS) as (keyof typeof OPERATORS)[]).filter((name) => !without.includes(name)),
      ),
      k: between(2, 4),
    }),
    { maxLength: 3 },
  );

const poolOptions = fc.record({
  size: between(1, 3),
  concurrencyPerWorker: between(1, 2),
  queueCapacity: fc.constantFrom(1, 2, 5, 12),
});

const stage = fc.record({
  kind: fc.constantFrom('shared pool', 'shared pool', 'solveWith', 'workerPool', 'mapAsync'),
  poolOptions,
  /** The maximum number of results that a generator yields. */
  most: fc.constantFrom(undefined, undefined, 2, 3),
  /** How long its tasks take. 0 is synchronous. */
  ms: fc.array(fc.constantFrom(0, 0, 1, 3, 20), { minLength: 1, maxLength: 4 }),
  after: operators(),
});

export const arbitraryPipe = fc.record({
  count: between(150, 250),
  isAsync: fc.boolean(),
  // A synchronous source emits thousands of values before `observeOn` passes on the first.
  head: operators('observeOn'),
  stages: fc.array(stage, { minLength: 2, maxLength: 3 }),
  shared: poolOptions,
  end: fc.constantFrom('mapAsync', 'for await'),
});

export type Pipe = typeof arbitraryPipe extends fc.Arbitrary<infer P> ? P : never;
export type Stage = Pipe['stages'][number];
