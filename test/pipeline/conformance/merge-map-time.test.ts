import { inlineWorker } from 'rearguard/testing';
import { type Observable, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { error, marbles, noX, project, upper, VARIANTS } from './variants.js';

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
      expectObservable(solve(source, hanging, { size: 1, gracePeriod: 3 }, { timeout: 5, deadLetters })).toBe(expected);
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
