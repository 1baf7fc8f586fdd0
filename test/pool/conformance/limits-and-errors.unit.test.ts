import type { PoolOptions, SolveOptions } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { catchError, type Observable, of, Subject, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { error, marbles, noX, project, sourceErrorOf, upper, VARIANTS } from './variants.js';

describe('limits', () => {
  describe.each(VARIANTS)('the slots of %s', (_, solve) => {
    it.each<[string, PoolOptions, string, string, string]>([
      [
        'sequential with one worker',
        { size: 1 },
        '                       --i---j------k-|',
        '-----^----!',
        '----------^----!',
      ],
      ['concurrent with two workers', { size: 2 }, '                      -ji-----k-|', '^----!', '-----^----!'],
      ['concurrent in one worker', { size: 1, concurrencyPerWorker: 2 }, '-ji-----k-|', '^----!', '-----^----!'],
      ['all busy with three workers', { size: 3 }, '                      -jik-|', '^----!', '^----!'],
      ['partly idle with four workers', { size: 4 }, '                    -jik-|', '^----!', '^----!'],
    ])('are %s', (_places, poolOptions, expected, bSubscribed, cSubscribed) => {
      marbles(({ cold, expectObservable, expectSubscriptions }) => {
        const source = cold<string>('(abc|)');
        const a = cold<string>('     --i--|');
        const b = cold<string>('     -j---|');
        const c = cold<string>('     ---k-|');
        expectObservable(solve(source, project({ a, b, c }), poolOptions)).toBe(expected.trim());
        expectSubscriptions(source.subscriptions).toBe('(^!)');
        expectSubscriptions(a.subscriptions).toBe('     ^----!');
        expectSubscriptions(b.subscriptions).toBe(bSubscribed);
        expectSubscriptions(c.subscriptions).toBe(cSubscribed);
      })();
    });

    it(
      'are refilled with the oldest task in the frame in which they become free',
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-abcd----|');
        const a = cold<string>('     ------i|');
        const b = cold<string>('      -j|');
        const c = cold<string>('        -----k|');
        const d = cold<string>('            --l|');
        const expected = '          ---j---i-kl|';
        expectObservable(solve(source, project({ a, b, c, d }), { size: 2 })).toBe(expected);
        expectSubscriptions(a.subscriptions).toBe('     -^------!');
        expectSubscriptions(b.subscriptions).toBe('     --^-!');
        expectSubscriptions(c.subscriptions).toBe('     ----^-----!');
        expectSubscriptions(d.subscriptions).toBe('     --------^--!');
      }),
    );
  });

  /** Fails at first and retries after the delay in the task: `a6` returns `a` 6 ms later. `x` always fails. */
  const long = inlineWorker((task: string, { attempt }) => {
    if (attempt === 1 || task.startsWith('x')) throw Number(task.slice(1));
    return task.slice(0, 1);
  });
  const retry = { count: 1, delay: (length: unknown) => length as number };
  const TASKS = { a: 'a6', b: 'b1', c: 'c3', x: 'x2' };

  describe.each(VARIANTS)('the result order of %s', (variant, solve) => {
    it.each([
      ['of completion', false, 'abc|', '--b--c(a|)'],
      ['of the tasks, so early results wait', true, 'abc|', '------(abc|)'],
      ['of the tasks, even if the last one finishes early', true, 'bca|', '-b--c---(a|)'],
      ['of the tasks, before the error of the source', true, 'abc#', '------(abc#)'],
    ])('is that %s', (_order, ordered, tasks, expected) => {
      marbles(({ cold, expectObservable, expectSubscriptions }) => {
        const source = cold<string>(tasks, TASKS);
        const result$ = solve(source, long, { size: 1 }, { retry, ordered });
        expectObservable(result$).toBe(expected, undefined, sourceErrorOf(variant));
        expectSubscriptions(source.subscriptions).toBe('^--!');
      })();
    });

    it(
      'also applies to the report of a failed task',
      marbles(({ cold, expectObservable }) => {
        const deadLetters = new Subject<unknown>();
        const source = cold<string>('axc|', TASKS);
        expectObservable(deadLetters).toBe('------l', { l: expect.objectContaining({ task: 'x2', attempts: 2 }) });
        const result$ = solve(source, long, { size: 1 }, { retry, ordered: true, deadLetters });
        expectObservable(result$).toBe('------(ac|)');
      }),
    );

    it(
      'discards buffered results when a task fails permanently',
      marbles(({ cold, expectObservable, expectSubscriptions }) => {
        const source = cold<string>('abx---|', TASKS);
        const expected = '           ----#';
        const result$ = solve(source, long, { size: 1 }, { retry, ordered: true });
        expectObservable(result$).toBe(expected, undefined, error('TaskError', { task: 'x2' }));
        expectSubscriptions(source.subscriptions).toBe(' ^---!');
      }),
    );

    it(
      'is discarded on unsubscription',
      marbles(({ hot, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('abc------|', TASKS);
        const leave = '             -----!';
        expectObservable(solve(source, long, { size: 1 }, { retry, ordered: true }), leave).toBe('-----');
        expectSubscriptions(source.subscriptions).toBe('^----!');
      }),
    );

    it(
      'applies to streaming results: a later task waits until the first has ended',
      marbles(({ cold, expectObservable }) => {
        const source = cold<string>('ab|');
        const a = cold<string>('     i--j|');
        const b = cold<string>('      k-l|');
        const expected = '           i--j(kl|)';
        expectObservable(solve(source, project({ a, b }), { size: 2 }, { ordered: true })).toBe(expected);
      }),
    );
  });
});

describe('time', () => {
  /** Solves the first attempt of each task with `first` and the next one with `second`. */
  const attempts = (
    first: Readonly<Record<string, Observable<string>>>,
    second: Readonly<Record<string, Observable<string>>>,
  ) => inlineWorker((task: string, { attempt }) => (attempt === 1 ? first : second)[task] as Observable<string>);

  describe.each(VARIANTS)('a retry in %s', (_, solve) => {
    it('comes after the delay, and skips the results that were delivered', () => {
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---|');
        const first = cold<string>(' -i-#');
        const second = cold<string>('       --i-j|');
        const worker = attempts({ a: first }, { a: second });
        const result$ = solve(source, worker, { size: 1 }, { retry: { count: 1, delay: 4 } });
        expectObservable(result$).toBe('--i---------j|');
        expectSubscriptions(first.subscriptions).toBe('-^--!');
        expectSubscriptions(second.subscriptions).toBe('--------^----!');
      })();
    });

    it(
      'does not follow the last attempt: the error has the attempt count',
      marbles(({ hot, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-x-a--------|');
        const expected = '          ---A------#';
        const retry = { count: 2, delay: (_error: unknown, attempt: number) => 3 * attempt };
        const failure = error('TaskError', { task: 'x', attempts: 3 });
        expectObservable(solve(source, noX, { size: 1 }, { retry })).toBe(expected, undefined, failure);
        expectSubscriptions(source.subscriptions).toBe('^---------!');
      }),
    );

    it(
      'does not happen if shouldRetry declines: the output errors immediately',
      marbles(({ hot, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-x-a-|');
        const retry = { count: 2, delay: 3, shouldRetry: (thrown: unknown) => !(thrown instanceof RangeError) };
        expectObservable(solve(source, noX, { size: 1 }, { retry })).toBe('-#', undefined, error('TaskError'));
        expectSubscriptions(source.subscriptions).toBe('^!');
      }),
    );

    it(
      'does not happen after unsubscription',
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---------|');
        const first = cold<string>(' -i#');
        const second = cold<string>('     j|');
        const leave = '             -----!';
        const worker = attempts({ a: first }, { a: second });
        expectObservable(solve(source, worker, { size: 1 }, { retry: { count: 1, delay: 4 } }), leave).toBe('--i--');
        expectSubscriptions(source.subscriptions).toBe('^----!');
        expectSubscriptions(second.subscriptions).toBe([]);
      }),
    );

    it(
      'does not happen after another task has failed permanently',
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---b-----|');
        const first = cold<string>(' -i#');
        const second = cold<string>('     j|');
        const retry = { count: 1, delay: 4, shouldRetry: (_error: unknown, task: string) => task === 'a' };
        const worker = attempts({ a: first, b: cold('#') }, { a: second });
        const expected = '          --i--#';
        expectObservable(solve(source, worker, { size: 1 }, { retry })).toBe(expected, undefined, error('TaskError'));
        expectSubscriptions(source.subscriptions).toBe('^----!');
        expectSubscriptions(second.subscriptions).toBe([]);
      }),
    );

    it(
      'frees its slot during the delay',
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-(ab)|');
        const first = cold<string>(' -#');
        const second = cold<string>('      -j|');
        const b = cold<string>('       -x|');
        const worker = attempts({ a: first, b }, { a: second });
        const expected = '          ---x---j|';
        expectObservable(solve(source, worker, { size: 1 }, { retry: { count: 1, delay: 4 } })).toBe(expected);
        expectSubscriptions(b.subscriptions).toBe('     --^-!');
        expectSubscriptions(second.subscriptions).toBe('------^-!');
      }),
    );
  });

  const hanging = inlineWorker((task: string) => (task === 'h' ? new Promise<string>(() => {}) : task));

  describe.each(VARIANTS)('the timeout of %s', (_, solve) => {
    it(
      'errors, and releases everything in that frame',
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a-b-------|');
        const a = cold<string>('     --i---j|');
        const b = cold<string>('       ----x|');
        const expected = '          ---i--#';
        const failure = error('TaskTimeoutError', { task: 'a', timeout: 5, attempts: 1 });
        const result$ = solve(source, project({ a, b }), { size: 2 }, { timeout: 5 });
        expectObservable(result$).toBe(expected, undefined, failure);
        expectSubscriptions(source.subscriptions).toBe('^-----!');
        expectSubscriptions(a.subscriptions).toBe('     -^----!');
        expectSubscriptions(b.subscriptions).toBe('     ---^--!');
      }),
    );

    it(
      'with deadLetters, dead-letters the task and frees its slot',
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const deadLetters = new Subject<unknown>();
        const source = hot<string>('-(ab)----------|');
        const a = cold<string>('     --i---j|');
        const b = cold<string>('          ---x|');
        const expected = '          ---i-----x-----|';
        const result$ = solve(source, project({ a, b }), { size: 1 }, { timeout: 5, deadLetters });
        expectObservable(deadLetters).toBe('------l', {
          l: expect.objectContaining({ task: 'a', error: error('TaskTimeoutError') }),
        });
        expectObservable(result$).toBe(expected);
        expectSubscriptions(a.subscriptions).toBe('     -^----!');
        expectSubscriptions(b.subscriptions).toBe('     ------^---!');
      }),
    );

    it(
      'applies per attempt, excluding waits for a slot, the source or a retry',
      marbles(({ hot, cold, expectObservable }) => {
        const source = hot<string>('-(ab)---------c-------|');
        const first = cold<string>(' ---#');
        const second = cold<string>('             ---i|');
        const b = cold<string>('        ---x|');
        const c = cold<string>('                  ---y|');
        const expected = '          -------x-----i---y----|';
        const worker = attempts({ a: first, b, c }, { a: second });
        const result$ = solve(source, worker, { size: 1 }, { timeout: 5, retry: { count: 1, delay: 6 } });
        expectObservable(result$).toBe(expected);
      }),
    );

    it(
      'is followed by another attempt',
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a--|');
        const first = cold<string>(' ------i|');
        const second = cold<string>('        --j|');
        const expected = '          ----------j|';
        const worker = attempts({ a: first }, { a: second });
        const result$ = solve(source, worker, { size: 1 }, { timeout: 5, retry: { count: 1, delay: 2 } });
        expectObservable(result$).toBe(expected);
        expectSubscriptions(first.subscriptions).toBe(' -^----!');
        expectSubscriptions(second.subscriptions).toBe('--------^--!');
      }),
    );

    it(
      'replaces the worker after gracePeriod if the solver ignores it, then runs the next task',
      marbles(({ hot, expectObservable }) => {
        const source = hot<string>('-(hb)--|');
        const expected = '          ---------(b|)';
        const deadLetters = new Subject<{ task: string }>();
        expectObservable(deadLetters).toBe('------l', { l: expect.objectContaining({ task: 'h' }) });
        expectObservable(solve(source, hanging, { size: 1, gracePeriod: 3 }, { timeout: 5, deadLetters })).toBe(
          expected,
        );
      }),
    );

    it(
      'does not apply to an idle source',
      marbles(({ hot, expectObservable }) => {
        const source = hot<string>('-a---------b-|');
        const expected = '          -A---------B-|';
        expectObservable(solve(source, upper, { size: 1 }, { timeout: 2 })).toBe(expected);
      }),
    );
  });
});

type Options = SolveOptions<string, string>;

const thrown = new RangeError('no x');
const unlessX = <V>(text: string, value: V): V => {
  if (text === 'x') throw thrown;
  return value;
};

const failedTask = error('TaskError', { task: 'x', cause: thrown });

/** Callbacks of the pool. Each throws for the task `x` or for its result, which ends the output with this error. */
const CALLED: [string, Options, unknown][] = [
  ['key', { key: (task) => unlessX(task, task) }, failedTask],
  ['priority', { priority: (task) => unlessX(task, 0) }, failedTask],
  ['processResult', { processResult: (result, task) => unlessX(task, result) }, thrown],
];
/** Callbacks that the pool calls after `x` has failed. */
const CALLED_AFTER_FAILURE: [string, Options, unknown][] = [
  ['retry.shouldRetry', { retry: { count: 1, shouldRetry: (_, task) => unlessX(task, true) } }, failedTask],
  ['deadLetters.next', { deadLetters: { next: ({ task }) => unlessX(task, undefined) } }, thrown],
];

describe.each(VARIANTS)('a callback of %s', (_, solve) => {
  it.each(CALLED)(
    'throws: %s. The output errors in that frame, and unsubscribes from the source and tasks',
    (_option, options, failure) => {
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---x---c--|');
        const a = cold<string>('     i---------j---|');
        const x = of('x');
        const expected = '          -i---#';
        expectObservable(solve(source, project({ a, x }), { size: 2 }, options)).toBe(expected, undefined, failure);
        expectSubscriptions(source.subscriptions).toBe('^----!');
        expectSubscriptions(a.subscriptions).toBe('     -^---!');
      })();
    },
  );

  it.each(CALLED_AFTER_FAILURE)(
    "throws: %s. The output errors with that error instead of the task's",
    (_option, options, failure) => {
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---x---c--|');
        const a = cold<string>('     i---------j---|');
        const x = throwError(() => new Error('of the solver'));
        const expected = '          -i---#';
        expectObservable(solve(source, project({ a, x }), { size: 2 }, options)).toBe(expected, undefined, failure);
        expectSubscriptions(source.subscriptions).toBe('^----!');
        expectSubscriptions(a.subscriptions).toBe('     -^---!');
      })();
    },
  );

  it.each<[string, string, Options]>([
    ['retry.delay', 'retry.delay', { retry: { count: 1, delay: () => Number.NaN } }],
    ['priority', 'priority', { priority: (task) => (task === 'x' ? Number.NaN : 0) }],
  ])(
    'returns an invalid value: %s. The output errors with an OptionError in that frame',
    (_option, option, options) => {
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---x---c--|');
        const a = cold<string>('     i---------j---|');
        const x = throwError(() => new Error('of the solver'));
        const expected = '          -i---#';
        const failure = error('OptionError', { option });
        expectObservable(solve(source, project({ a, x }), { size: 2 }, options)).toBe(expected, undefined, failure);
        expectSubscriptions(source.subscriptions).toBe('^----!');
        expectSubscriptions(a.subscriptions).toBe('     -^---!');
      })();
    },
  );

  it(
    'throws at the first task, in the frame of the subscription',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('(xa)-b-|');
      const key = (task: string): string => unlessX(task, task);
      expectObservable(solve(source, project({}), { size: 1 }, { key })).toBe('#', undefined, failedTask);
      expectSubscriptions(source.subscriptions).toBe('(^!)');
    }),
  );

  it(
    'throws a non-Error, even undefined: the output errors with that value',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const processResult = (): never => {
        throw undefined;
      };
      const source = cold<string>('-a-b-|');
      const expected = '           -(u|)';
      const result$ = solve(source, project({ a: of('i') }), { size: 1 }, { processResult });
      expectObservable(result$.pipe(catchError((given) => of(given)))).toBe(expected, { u: undefined });
      expectSubscriptions(source.subscriptions).toBe(' ^!');
    }),
  );

  it(
    'returns an uncloneable value: the task fails',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const deadLetters = new Subject<unknown>();
      const worker = inlineWorker((task: string) => (task === 'x' ? ((() => task) as never) : task));
      const source = hot<string>('-a-x-b-|');
      const expected = '          -a---b-|';
      expectObservable(deadLetters).toBe('---x', {
        x: expect.objectContaining({ task: 'x', error: error('TaskError') }),
      });
      expectObservable(solve(source, worker, { size: 1 }, { deadLetters })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^------!');
    }),
  );
});
