// Inline workers let timers fire, and still follow virtual time.

import { mock } from 'node:test';
import { createPool, fromDemand, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { count, lastValueFrom, merge, type Observable, Subject, takeUntil, takeWhile, timer, toArray } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { pass } from '../support/fake-time.js';

afterEach(() => void vi.useRealTimers());

function* numbers(): Generator<number> {
  for (let n = 0; ; n++) yield n;
}

const block = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const echo = inlineWorker((n: number) => n);

function refuse(): never {
  throw new Error('no priority');
}

describe('an endless job on inline workers lets a timer fire', () => {
  /** Returns a function that is true until a timer has fired. A starved test cannot time out, so it throws instead. */
  function untilTimer(): () => boolean {
    const deadline = performance.now() + 10_000;
    let hasFired = false;
    let calls = 0;
    return () => {
      if (calls++ === 0) setTimeout(() => (hasFired = true), 1);
      if (!hasFired && performance.now() > deadline) throw new Error('no timer has fired');
      return !hasFired;
    };
  }

  it.each([
    ['a slow solver', () => block(30)],
    ['a solver that is slow after an await', () => Promise.resolve().then(() => block(30))],
    ['an endless generator', numbers],
    [
      'an endless async generator',
      async function* () {
        yield* numbers();
      },
    ],
  ])('with %s', async (_, solve: () => unknown) => {
    const results$ = workerPool({ scheduler: numbers, worker: inlineWorker(solve), size: 2, queueCapacity: 8 });
    expect(await lastValueFrom(results$.pipe(takeWhile(untilTimer()), count()))).toBeGreaterThan(0);
  });

  describe.each([
    ['repeats', { distinct: () => 'same' }],
    ['tasks that fail before they start', { priority: refuse, deadLetters() {}, maxFailuresInARow: Infinity }],
  ])('with only %s, which need no worker', (_, options) => {
    function* whileWaiting(): Generator<number> {
      for (const isWaiting = untilTimer(); isWaiting();) yield 1;
    }

    it.each([
      ['an iterable', whileWaiting],
      ['a stream', () => ReadableStream.from(whileWaiting())],
      ['a pipe', () => pullFrom(whileWaiting)],
    ])('from %s', async (_, open) => {
      const results$ = workerPool({ scheduler: open(), worker: echo, queueCapacity: 8, ...options });
      expect(await lastValueFrom(results$.pipe(count()))).toBe('distinct' in options ? 1 : 0);
    });
  });

  it('while the date stands still', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const results$ = workerPool({ scheduler: numbers, worker: echo, queueCapacity: 8 });
    expect(await lastValueFrom(results$.pipe(takeWhile(untilTimer()), count()))).toBeGreaterThan(0);
  });

  it('in a loop of calls', async () => {
    await using pool = createPool(echo);
    const isWaiting = untilTimer();
    for (let n = 0; isWaiting(); n++) expect(await pool.run(n)).toBe(n);
  });
});

describe('a blocked event loop does not make a Subject overflow while the pool has room', () => {
  const overflow = { strategy: 'drop-newest', limit: 10 } as const;

  it.each([
    ['alone', (live$: Observable<number>) => pullFrom(live$, { overflow })],
    [
      'in fromDemand',
      (live$: Observable<number>) =>
        pullFrom(
          fromDemand(() => live$),
          { overflow },
        ),
    ],
  ])('%s', async (_, open) => {
    await using pool = createPool(echo, { size: 2 });
    const live$ = new Subject<number>();
    const results = lastValueFrom(open(live$).pipe(solveWith(pool, { distinct: (n) => n }), toArray()));
    block(150);
    for (let repeat = 0; repeat < 5_000; repeat++) live$.next(1);
    live$.next(2);
    live$.complete();
    expect((await results).sort()).toEqual([1, 2]);
  });

  it('in a merge, if it begins after another source', async () => {
    await using pool = createPool(echo, { size: 2, queueCapacity: 8 });
    const [early$, live$] = [new Subject<number>(), new Subject<number>()];
    const tasks$ = merge(early$, pullFrom(live$, { overflow }));
    const results = lastValueFrom(tasks$.pipe(solveWith(pool, { distinct: (n) => n }), toArray()));
    /** Leaves the pool time to take each value, without a turn of the event loop. */
    async function sendRepeats(to$: Subject<number>): Promise<void> {
      for (let repeat = 0; repeat < 100; repeat++) {
        to$.next(1);
        for (let microtask = 0; microtask < 20; microtask++) await undefined;
      }
    }
    block(150);
    await sendRepeats(early$);
    early$.complete();
    await sendRepeats(live$);
    live$.next(2);
    live$.complete();
    expect((await results).sort()).toEqual([1, 2]);
  });
});

describe('a job that blocks for more than a slice', () => {
  const tasks = Array.from({ length: 5_000 }, (_, n) => n);
  const worker = inlineWorker((n: number) => {
    if (n === 100) block(1_010);
    return n;
  });
  const isInOrder = (n: number, at: number): boolean => n === at;
  const count$ = pullFrom(tasks).pipe(solveWith(worker, { size: 1, queueCapacity: 8 }), takeWhile(isInOrder), count());

  it('takes no time in a marble test', () => {
    new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(({ expectObservable }) => {
      expectObservable(count$.pipe(takeUntil(timer(1)))).toBe('(n|)', { n: tasks.length });
    });
  });

  it("ends under Vitest's fake timers, which need not move", async () => {
    vi.useFakeTimers();
    expect(await lastValueFrom(count$)).toBe(tasks.length);
  });

  it('ends under the mock timers of node:test, which need not move', async () => {
    mock.timers.enable();
    onTestFinished(() => mock.timers.reset());
    expect(await lastValueFrom(count$)).toBe(tasks.length);
  });
});

it('does not wait for a turn because virtual time has passed', async () => {
  vi.useFakeTimers();
  await using pool = createPool(echo, { size: 1 });
  await pool.run(1);
  await pass(60_000);
  const turn = new Promise((resolve) => process.nextTick(() => queueMicrotask(() => process.nextTick(resolve))));
  expect(await Promise.race([pool.run(2), turn])).toBe(2);
});
