import { createPool, pullFrom, type SolveOptions, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { concatMap, ignoreElements, map, type Observable, of, Subject, take, tap, timer } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { Overflow } from '../../../src/scheduler/types.js';
import { solveOn } from '../../support/solve-on.js';
import { error, marbles, noX, project, sourceErrorOf, upper, VARIANTS } from './variants.js';

describe.each(VARIANTS)('the source of %s', (variant, solve) => {
  it(
    'is empty: completes immediately',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('|');
      expectObservable(solve(source, upper, { size: 1 })).toBe('|');
      expectSubscriptions(source.subscriptions).toBe('          (^!)');
    }),
  );

  it(
    'completes without a value: the output completes at the same time',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-----|');
      const expected = '          -----|';
      expectObservable(solve(source, upper, { size: 2 })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^----!');
    }),
  );

  it(
    'never emits: the output neither emits nor ends',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-');
      expectObservable(solve(source, upper, { size: 1 })).toBe('-');
      expectSubscriptions(source.subscriptions).toBe('          ^');
    }),
  );

  it(
    'throws immediately: passes the error on, which only workerPool wraps',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('#', undefined, 'broken');
      const failure = sourceErrorOf(variant, 'broken');
      expectObservable(solve(source, upper, { size: 1 })).toBe('#', undefined, failure);
      expectSubscriptions(source.subscriptions).toBe('          (^!)');
    }),
  );

  it(
    'throws later: errors at that time if no task is running',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a--b---#');
      const expected = '           -A--B---#';
      expectObservable(solve(source, upper, { size: 1 })).toBe(expected, undefined, sourceErrorOf(variant));
      expectSubscriptions(source.subscriptions).toBe(' ^-------!');
    }),
  );

  it(
    'throws while tasks run: the pulled tasks finish before the error',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('ab--#');
      const a = cold<string>('     i---j---|');
      const b = cold<string>('      -x--y---z-|');
      const expected = '           i-x-jy---z-#';
      expectObservable(solve(source, project({ a, b }), { size: 2 })).toBe(expected, undefined, sourceErrorOf(variant));
      expectSubscriptions(source.subscriptions).toBe(' ^---!');
      expectSubscriptions(a.subscriptions).toBe('      ^-------!');
      expectSubscriptions(b.subscriptions).toBe('      -^---------!');
    }),
  );

  it(
    'throws while a task waits: that one is still run',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('ab-#');
      const a = cold<string>('     ---i|');
      const b = cold<string>('         ---x|');
      const expected = '           ---i---x#';
      expectObservable(solve(source, project({ a, b }), { size: 1 })).toBe(expected, undefined, sourceErrorOf(variant));
      expectSubscriptions(source.subscriptions).toBe(' ^--!');
      expectSubscriptions(a.subscriptions).toBe('      ^---!');
      expectSubscriptions(b.subscriptions).toBe('      ----^---!');
    }),
  );

  it(
    'completes while tasks run: the output completes after the last of them',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a-b-|');
      const a = cold<string>('      i----j-----|');
      const b = cold<string>('        x--|');
      const expected = '           -i-x--j-----|';
      expectObservable(solve(source, project({ a, b }), { size: 2 })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe(' ^----!');
      expectSubscriptions(a.subscriptions).toBe('      -^----------!');
      expectSubscriptions(b.subscriptions).toBe('      ---^--!');
    }),
  );

  it(
    'is hot: values from before the subscription are missed',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-(bc)^-d-e-|');
      const expected = '                 --D-E-|';
      expectObservable(solve(source, upper, { size: 1 })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('   ^-----!');
    }),
  );

  it(
    'is hot: values in the frame of the subscription are received, before any worker is ready',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('(de)-f-|');
      const expected = '          (DE)-F-|';
      expectObservable(solve(source, upper, { size: 1 })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^------!');
    }),
  );

  it(
    'is hot: a late subscriber receives only later values',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-b-c-|');
      const late = '              --^';
      const expected = '          ---B-C-|';
      expectObservable(solve(source, upper, { size: 1 }), late).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('--^----!');
    }),
  );

  it(
    'has completed before the subscription: completes immediately',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-|');
      const late = '              -----^';
      expectObservable(solve(source, upper, { size: 1 }), late).toBe('-----|');
      expectSubscriptions(source.subscriptions).toBe('-----(^!)');
    }),
  );

  it(
    'is cold: each subscriber gets a separate subscription',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a-b|');
      const first$ = solve(source, upper, { size: 1 });
      const again$ = solve(source, upper, { size: 1 });
      expectObservable(first$).toBe('           -A-B|');
      expectObservable(again$, '---^').toBe('   ----A-B|');
      expectSubscriptions(source.subscriptions).toBe([' ^---!', '---^---!']);
    }),
  );

  it(
    'is unsubscribed from when the subscriber leaves, in that frame, and so is every task',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a--b---c----d--|');
      const a = cold<string>('     --i---j---k---|');
      const b = cold<string>('        -x-----y|');
      const c = cold<string>('            -----|');
      const leave = '             ---------!       ';
      const expected = '          ---i-x-j--       ';
      expectObservable(solve(source, project({ a, b, c }), { size: 2 }), leave).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^--------!');
      expectSubscriptions(a.subscriptions).toBe('     -^-------!');
      expectSubscriptions(b.subscriptions).toBe('     ----^----!');
      expectSubscriptions(c.subscriptions).toBe([]);
    }),
  );

  it(
    'is unsubscribed from when its signal is aborted, in that frame, and so is every task',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const controller = new AbortController();
      const source = hot<string>('-a--b----|');
      const a = cold<string>('     --i------k---|');
      cold('                      ------x').subscribe(() => controller.abort('enough'));
      const expected = '          ---i--#';
      const result$ = solve(source, project({ a }), { size: 1 }, { signal: controller.signal });
      expectObservable(result$).toBe(expected, undefined, 'enough');
      expectSubscriptions(source.subscriptions).toBe('^-----!');
      expectSubscriptions(a.subscriptions).toBe('     -^----!');
    }),
  );
});

describe('overflow', () => {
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
        expectObservable(
          solve(pullFrom(source, { overflow: { strategy: 'error', limit: 1 } }), slow, poolOptions),
        ).toBe(expected);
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
});

/** Calls a handler for each result. The handler acts on the source of the stream. */
const answering = (answers: Readonly<Record<string, () => void>>) => tap((result: string) => answers[result]?.());

describe.each(VARIANTS)('%s with feedback into its own source', (variant, solve) => {
  it(
    'solves a task that is pushed from within next',
    marbles(({ cold, expectObservable }) => {
      const source = new Subject<string>();
      cold<string>('     -a-----|').subscribe(source);
      const expected = ' -(ABC)-|';
      const answers = { A: () => source.next('b'), B: () => source.next('c') };
      expectObservable(solve(source, upper, { size: 1 }).pipe(answering(answers))).toBe(expected);
    }),
  );

  it(
    'solves a pushed task while others run, as a crawler does',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = new Subject<string>();
      cold<string>('         -a---------|').subscribe(source);
      const a = cold<string>(' --i-j|');
      const b = cold<string>('   ---k|');
      const c = cold<string>('     --l|');
      const expected = '     ---i-jkl---|';
      const answers = { i: () => source.next('b'), j: () => source.next('c') };
      expectObservable(solve(source, project({ a, b, c }), { size: 3 }).pipe(answering(answers))).toBe(expected);
      expectSubscriptions(a.subscriptions).toBe('-^----!');
      expectSubscriptions(b.subscriptions).toBe('---^---!');
      expectSubscriptions(c.subscriptions).toBe('-----^--!');
    }),
  );

  it(
    'finishes the running tasks and completes when next completes the source',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = new Subject<string>();
      cold<string>('         -ab----c-|').subscribe(source);
      const a = cold<string>(' --i--j|');
      const b = cold<string>('  --k----|');
      const expected = '     ---ik-j--|';
      const answers = { i: () => source.complete() };
      expectObservable(solve(source, project({ a, b }), { size: 2 }).pipe(answering(answers))).toBe(expected);
      expectSubscriptions(a.subscriptions).toBe('-^-----!');
      expectSubscriptions(b.subscriptions).toBe('--^------!');
    }),
  );

  it(
    'finishes the running tasks and errors when next errors the source',
    marbles(({ cold, expectObservable }) => {
      const source = new Subject<string>();
      cold<string>('         -ab----c-|').subscribe(source);
      const a = cold<string>(' --i--j|');
      const b = cold<string>('  --k----|');
      const expected = '     ---ik-j--#';
      const answers = { i: () => source.error('enough') };
      const result$ = solve(source, project({ a, b }), { size: 2 }).pipe(answering(answers));
      expectObservable(result$).toBe(expected, undefined, sourceErrorOf(variant, 'enough'));
    }),
  );

  it(
    'solves a task that is pushed in response to a dead letter',
    marbles(({ cold, expectObservable }) => {
      const source = new Subject<string>();
      cold<string>('     -x--c-|').subscribe(source);
      const expected = ' -B--C-|';
      const deadLetters = { next: () => source.next('b') };
      expectObservable(solve(source, noX, { size: 1 }, { deadLetters })).toBe(expected);
    }),
  );

  it(
    'solves a task that processResult pushes, after emitting the current result',
    marbles(({ cold, expectObservable }) => {
      const source = new Subject<string>();
      cold<string>('     -a---|').subscribe(source);
      const expected = ' -(Ab)|';
      const processResult = (result: string, task: string): string => {
        if (task === 'a') source.next('b');
        return task === 'a' ? result : task;
      };
      expectObservable(solve(source, upper, { size: 1 }, { processResult })).toBe(expected);
    }),
  );

  it(
    'solves a task that the key function pushes, after the current task',
    marbles(({ cold, expectObservable }) => {
      const source = new Subject<string>();
      cold<string>('     -a----|').subscribe(source);
      const expected = ' -(ABC)|';
      const follows: Record<string, string> = { a: 'b', b: 'c' };
      const key = (task: string): string => {
        if (follows[task]) source.next(follows[task]);
        return task;
      };
      expectObservable(solve(source, upper, { size: 1 }, { key })).toBe(expected);
    }),
  );

  it(
    'errors in the frame in which next aborts its signal, and releases everything',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const controller = new AbortController();
      const source = hot<string>('-a-b---c-|');
      const a = cold<string>('     --i--j|');
      const b = cold<string>('       --k--|');
      const expected = '          ---i-(k#)';
      const answers = { k: () => controller.abort('enough') };
      const { signal } = controller;
      const result$ = solve(source, project({ a, b }), { size: 2 }, { signal }).pipe(answering(answers));
      expectObservable(result$).toBe(expected, undefined, 'enough');
      expectSubscriptions(source.subscriptions).toBe('^----!');
      expectSubscriptions(a.subscriptions).toBe('     -^---!');
      expectSubscriptions(b.subscriptions).toBe('     ---^-!');
    }),
  );

  it(
    'errors in the frame in which a dead letter aborts its signal',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const controller = new AbortController();
      const source = hot<string>('-a-b---c-|');
      const a = cold<string>('     --i--j|');
      const b = cold<string>('       --#');
      const expected = '          ---i-#';
      const { signal } = controller;
      const deadLetters = { next: () => controller.abort('enough') };
      const result$ = solve(source, project({ a, b }), { size: 2 }, { signal, deadLetters });
      expectObservable(result$).toBe(expected, undefined, 'enough');
      expectSubscriptions(source.subscriptions).toBe('^----!');
      expectSubscriptions(a.subscriptions).toBe('     -^---!');
    }),
  );

  it(
    'may be subscribed to from within its own next, again and again',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a|');
      const again$ = (rest: number): Observable<string> =>
        solve(source, upper, { size: 1 }).pipe(concatMap((result) => (rest > 0 ? again$(rest - 1) : [result])));
      expectObservable(again$(2)).toBe('---A|');
      expectSubscriptions(source.subscriptions).toBe(['^-!', '-^-!', '--^-!']);
    }),
  );
});
