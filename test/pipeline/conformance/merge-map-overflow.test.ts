import { createPool, pullFrom, type SolveOptions, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { ignoreElements, map, type Observable, of, take, tap, timer } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { Overflow } from '../../../src/scheduler/types.js';
import { solveOn } from '../../support/solve-on.js';
import { error, marbles, VARIANTS } from './variants.js';

/** Takes three milliseconds for each task. */
const slow = inlineWorker((task: string) => timer(3).pipe(map(() => task)));
/** One task is running and one is queued, so at most two are unsettled. */
const poolOptions = { size: 1, queueCapacity: 1 };

const thrower = (): never => {
  throw 'enough';
};
const aborting = (make: (signal: AbortSignal) => Observable<string>): Observable<string> => {
  const controller = new AbortController();
  return make(controller.signal).pipe(tap(() => controller.abort('enough')));
};

describe.each(VARIANTS)('overflow in %s', (_, solve) => {
  it.each<[string, Overflow | undefined, string, string]>([
    ['is buffered without a limit by default', undefined, '                    ---a--b--c--d--(e|)', '^------!'],
    ['is buffered if the limit is disabled', { strategy: 'buffer' }, '         ---a--b--c--d--(e|)', '^------!'],
    ['errors after the accepted tasks', { strategy: 'error', limit: 1 }, '     ---a--b--(c#)', '(^!)'],
    ['errors with a limit of 0', { strategy: 'error', limit: 0 }, '            ---a--(b#)', '(^!)'],
    ['drops the newest values', { strategy: 'drop-newest', limit: 1 }, '       ---a--b|', '^------!'],
    ['drops all excess values', { strategy: 'drop-newest', limit: 0 }, '       ---a---|', '^------!'],
    ['replaces the oldest value', { strategy: 'drop-oldest', limit: 1 }, '     ---a--e|', '^------!'],
    ['replaces the oldest two values', { strategy: 'drop-oldest', limit: 2 }, '---a--d--(e|)', '^------!'],
  ])('%s', (_what, overflow, expected, subscribed) => {
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('(abcde)|');
      const failure = error('OverflowError', { limit: overflow?.limit });
      expectObservable(solve(pullFrom(source, { overflow }), slow, poolOptions)).toBe(
        expected.trim(),
        undefined,
        failure,
      );
      expectSubscriptions(source.subscriptions).toBe(subscribed);
    })();
  });

  it(
    'does not occur once some tasks have settled',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('abc---d--e|');
      const expected = '           ---a--b--c--d--(e|)';
      expectObservable(solve(pullFrom(source, { overflow: { strategy: 'error', limit: 1 } }), slow, poolOptions)).toBe(
        expected,
      );
      expectSubscriptions(source.subscriptions).toBe('^---------!');
    }),
  );

  it.each<[string, Overflow, string]>([
    ['errors immediately, and finishes the accepted tasks', { strategy: 'error', limit: 3 }, '---a--b--(c#)'],
    ['drops the newest values', { strategy: 'drop-newest', limit: 3 }, '---a--b--c--(d|)'],
    ['replaces the oldest value', { strategy: 'drop-oldest', limit: 3 }, '---b--c--d--(e|)'],
  ])('from a synchronous source, which is subscribed to before there is credit: %s', (_what, overflow, expected) => {
    marbles(({ expectObservable }) => {
      const result$ = solve(pullFrom(of('a', 'b', 'c', 'd', 'e'), { overflow }), slow, poolOptions);
      expectObservable(result$).toBe(expected, undefined, error('OverflowError'));
    })();
  });
});

describe.each<[string, (tasks: Iterable<string>, options?: SolveOptions<string, string>) => Observable<string>]>([
  ['workerPool()', (scheduler, options) => workerPool({ ...poolOptions, ...options, scheduler, worker: slow })],
  ['pullFrom() and solveWith(pool)', (tasks, options) => solveOn(createPool(slow, poolOptions), tasks, options)],
])('from a pull source, %s pulls no more', (_, solve) => {
  /** Yields ten letters and logs those that were pulled. */
  function* letters(log: string[]): Generator<string> {
    try {
      for (const task of 'abcdefghij') {
        log.push(task);
        yield task;
      }
    } finally {
      log.push('return');
    }
  }

  it.each([
    [1, '---(a|)', 'ab'],
    [2, '---a--(b|)', 'abc'],
    [3, '---a--b--(c|)', 'abcd'],
  ])('than the queue and slots hold, with take(%i)', (count, expected, pulled) => {
    const log: string[] = [];
    marbles(({ expectObservable }) => {
      expectObservable(solve(letters(log)).pipe(take(count))).toBe(expected);
    })();
    expect(log).toEqual([...pulled, 'return']);
  });

  it('after the subscriber has unsubscribed', () => {
    const log: string[] = [];
    marbles(({ expectObservable }) => {
      expectObservable(solve(letters(log)), '-----!').toBe('---a-');
    })();
    expect(log).toEqual(['a', 'b', 'c', 'return']);
  });

  it.each<[string, (log: string[]) => Observable<string>]>([
    ['processResult threw', (log) => solve(letters(log), { processResult: thrower })],
    ['next aborted its signal', (log) => aborting((signal) => solve(letters(log), { signal }))],
  ])('after %s', (_what, begin) => {
    const log: string[] = [];
    marbles(({ expectObservable }) => {
      expectObservable(begin(log).pipe(ignoreElements())).toBe('---#', undefined, 'enough');
    })();
    expect(log).toEqual(['a', 'b', 'return']);
  });

  it('with take(0), and does not even start the source', () => {
    const log: string[] = [];
    marbles(({ expectObservable }) => {
      expectObservable(solve(letters(log)).pipe(take(0))).toBe('|');
    })();
    expect(log).toEqual([]);
  });

  it('from within its own next', () => {
    const log: string[] = [];
    marbles(({ expectObservable }) => {
      const result$ = solve(letters(log)).pipe(
        tap((result) => log.push(`result ${result}`)),
        take(2),
      );
      expectObservable(result$).toBe('---a--(b|)');
    })();
    expect(log).toEqual(['a', 'b', 'result a', 'c', 'result b', 'return']);
  });
});
