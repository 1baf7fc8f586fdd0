// An item costs little more beside thousands of open streams or waiting calls than beside eight. The cost is counted in
// visits. That replaces methods of built-in collections, which slows a process down for good, so this file is isolated.
import { createPool, type MapAsyncOptions, mapAsync, pullFrom, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import {
  firstValueFrom,
  from,
  groupBy,
  map,
  mergeMap,
  Observable,
  Subject,
  shareReplay,
  skip,
  tap,
  throwError,
} from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Upstream } from '../../src/backpressure/upstream.js';
import { PoolMonitor } from '../../src/monitoring/status.js';
import { TaskRunner } from '../../src/solver/task-runner.js';
import { ActiveStreams } from '../../src/streams/active-streams.js';
import { PoolWorker } from '../../src/workers/pool-worker.js';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all, typedFixture } from '../support/pools.js';

afterEach(() => void vi.restoreAllMocks());

const HOUR = 3_600_000;
const list = <V>(length: number, make: (at: number) => V): V[] => Array.from({ length }, (_, at) => make(at));
function* endless(): Generator<number> {
  for (let id = 0; ; id++) yield id;
}
async function* rows(): AsyncGenerator<number> {
  yield* endless();
}
/** A stage that pauses the one before it for each value. */
const step = <V>() => mapAsync(async (value: V) => value);

type Method = (this: unknown[], ...args: unknown[]) => unknown;

/** Replaces a method until the test ends. A spy would itself use the methods that are counted here. */
function wrap(owner: object, name: string, wrapper: (original: Method) => Method): void {
  const original = Reflect.get(owner, name) as Method;
  Reflect.set(owner, name, wrapper(original));
  onTestFinished(() => void Reflect.set(owner, name, original));
}

/** Counts the steps of loops over collections, and the entries of arrays that are searched or moved. */
function countVisits(): { count: number } {
  const visits = { count: 0 };
  const count = (owner: object, name: string, cost: (self: unknown[]) => number): void =>
    wrap(owner, name, (original) => {
      return function (...args) {
        visits.count += cost(this);
        return Reflect.apply(original, this, args);
      };
    });
  for (const each of [[], new Set(), new Map()]) count(Object.getPrototypeOf(each.values()), 'next', () => 1);
  for (const name of ['filter', 'find', 'indexOf', 'shift', 'some', 'splice']) {
    count(Array.prototype, name, ({ length }) => length);
  }
  return visits;
}

/** Returns how much a count grows during each call of a method, for the calls that `isCounted` accepts. */
function countPerCall(counter: { count: number }, owner: object, name: string, isCounted = (_: never) => true) {
  const counts: number[] = [];
  wrap(owner, name, (original) => {
    return function (...args) {
      const before = counter.count;
      const returned = Reflect.apply(original, this, args);
      if (isCounted(args[0] as never)) counts.push(counter.count - before);
      return returned;
    };
  });
  return counts;
}

/** Returns the visits for 200 values of a job of size `many`, divided by those of size 8. The first ones open it. */
function growthOf(job: (size: number) => Observable<unknown>, many: number) {
  const visits = countVisits();
  async function visitsOf(size: number): Promise<number> {
    let seen = 0;
    const counted$ = job(size).pipe(
      tap(() => {
        if (seen++ === 10) visits.count = 0;
      }),
      skip(10 + 200),
      map(() => visits.count),
    );
    return firstValueFrom(counted$);
  }
  return inVirtualTime(async () => (await visitsOf(many)) / (await visitsOf(8)));
}

describe('a value of mapAsync takes no more visits beside 2,000', () => {
  const calls = (size: number, project: (id: number) => Observable<number>, options?: MapAsyncOptions) =>
    from(list(size, Number)).pipe(mapAsync(project, { concurrency: size, ...options }), step());
  /** The first call streams all the values, and the others return `other()`. */
  const beside = (other: () => Observable<number>) => (id: number) => (id === 0 ? pullFrom(endless()) : other());
  const failing = () => throwError(() => new Error('unavailable'));

  it.each<[string, (size: number) => Observable<unknown>]>([
    ['busy generators', (size) => from(list(size, Number)).pipe(mapAsync(rows, { concurrency: size }), step())],
    [
      'quiet feeds',
      (size) =>
        calls(
          size,
          beside(() => new Subject()),
        ),
    ],
    [
      'quiet feeds that may be retried',
      (size) =>
        calls(
          size,
          beside(() => new Subject()),
          { retry: 1 },
        ),
    ],
    ['calls that wait for a retry', (size) => calls(size, beside(failing), { retry: { count: 1, delay: HOUR } })],
    ['calls that wait for the rate', (size) => calls(size, beside(failing), { rate: { limit: 1, interval: HOUR } })],
  ])('%s', async (_, job) => {
    expect(await growthOf(job, 2_000)).toBeLessThan(2);
  });

  it('calls that the rate starts one by one', async () => {
    const rate = { limit: 1, interval: 1 };
    const job = (concurrency: number) =>
      pullFrom(endless()).pipe(
        mapAsync(async (id) => id, { concurrency, rate }),
        step(),
      );
    expect(await growthOf(job, 2_000)).toBeLessThan(2);
  });
});

describe('mapAsync keeps nothing of', () => {
  /** Returns the size of the largest Set while a job gives 200 values to a slow stage, whose first pause is long. */
  async function largestSetOf(job$: Observable<unknown>): Promise<number> {
    let largest = 0;
    wrap(Set.prototype, 'add', (add) => {
      return function (...args) {
        largest = Math.max(largest, Reflect.get(this, 'size'));
        return Reflect.apply(add, this, args);
      };
    });
    const slow = mapAsync((_, { index }) => wait(index === 0 ? 500 : 10));
    await inVirtualTime(() => firstValueFrom(job$.pipe(slow, skip(200))));
    return largest;
  }

  it('the streams that have ended', async () => {
    const job$ = pullFrom(endless()).pipe(mapAsync((id) => from([id]), { ordered: true }));
    expect(await largestSetOf(job$)).toBeLessThan(100);
  });

  it('the attempts that have failed during a pause', async () => {
    const project = (id: number) => (id === 0 ? pullFrom(endless()) : throwError(() => new Error('unavailable')));
    const job$ = from([0, 1]).pipe(mapAsync(project, { concurrency: 2, retry: { delay: 1 } }));
    expect(await largestSetOf(job$)).toBeLessThan(100);
  });
});

it('a stage behind 200 lanes does not keep asking each whether its source is lossy', () =>
  inVirtualTime(async () => {
    const asked = vi.spyOn(Upstream.prototype, 'isLossy', 'get');
    await all(
      pullFrom(list(3_000, Number)).pipe(
        groupBy((id) => id % 200),
        mergeMap((lane$) => lane$.pipe(step())),
        step(),
        tap((id) => id === 400 && asked.mockClear()),
      ),
    );
    expect(asked.mock.calls.length).toBeLessThan(200);
  }));

it('releasing a caller of waitForCapacity does not move the 5,000 behind it', async () => {
  const callers = (size: number) =>
    new Observable<number>((subscriber) => {
      const pool = createPool(inlineWorker<number, number>(Number), { size: 1, maxQueue: 4 });
      async function keepCalling(): Promise<void> {
        while (!subscriber.closed) {
          await pool.waitForCapacity();
          if (!subscriber.closed) subscriber.next(await pool.run(0));
        }
      }
      for (let count = 0; count < size; count++) void keepCalling();
      return () => void pool.close();
    });
  expect(await growthOf(callers, 5_000)).toBeLessThan(2);
});

describe('credit for one of 100 generators in a worker', () => {
  const options = { size: 1, concurrencyPerWorker: 100 };
  const tasks = list(100, () => 40);

  it('takes no atomic read for each slot', async () => {
    await using pool = createPool(typedFixture<number, number>('counting.worker.mjs'), options);
    const reads = { count: 0 };
    wrap(Atomics, 'load', (load) => (...args) => {
      reads.count++;
      return Reflect.apply(load, Atomics, args);
    });
    const perCredit = countPerCall(
      reads,
      PoolWorker.prototype,
      'send',
      ({ type }: { type: string }) => type === 'credit',
    );
    await all(pullFrom(tasks).pipe(solveWith(pool.solver('asyncGenerator'))));
    expect(perCredit).not.toEqual([]);
    expect(Math.max(...perCredit)).toBeLessThan(10);
  });

  it('reaches it without a search of the slots', () =>
    inVirtualTime(async () => {
      await using pool = createPool(
        inlineWorker((count: number) => Array(count).keys()),
        options,
      );
      const perCredit = countPerCall(countVisits(), TaskRunner.prototype, 'allow');
      await all(pullFrom(tasks).pipe(solveWith(pool)));
      expect(perCredit).not.toEqual([]);
      expect(Math.min(...perCredit)).toBeLessThan(50);
    }));
});

it.each([
  [8, 100],
  [1_000, 100],
  [4_000, 400],
])('the time left of a pool with %i quiet streams is sampled every %i ms', (open, interval) =>
  inVirtualTime(async () => {
    await using pool = createPool(inlineWorker<number, number>(Number), { size: 1 });
    const streams = list(open, () => new Subject<number>().pipe(solveWith(pool)).subscribe());
    // Each sample calls this once, and visits every stream.
    const samples = vi.spyOn(ActiveStreams.prototype, 'resumed').mock.calls;
    for (let call = 0; call < 80; call++) await Promise.all([pool.run(0), wait(25)]);
    const count = samples.length;
    for (const stream of streams) stream.unsubscribe();
    expect(count).toBe(2_000 / interval);
  }),
);

it('each subscriber of status$ computes its own status, unless they share a subscription', () =>
  inVirtualTime(async () => {
    await using pool = createPool(inlineWorker<number, number>(Number), { size: 1 });
    const computed = vi.spyOn(PoolMonitor.prototype, 'status');
    function computedForTen(status$: Observable<unknown>): number {
      computed.mockClear();
      for (const viewer of list(10, () => status$.subscribe())) viewer.unsubscribe();
      return computed.mock.calls.length;
    }
    expect(computedForTen(pool.status$)).toBe(10);
    expect(computedForTen(pool.status$.pipe(shareReplay({ bufferSize: 1, refCount: true })))).toBe(1);
  }));
