import type { PoolOptions } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { error, marbles, project, VARIANTS } from './variants.js';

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

describe.each(VARIANTS)('the result order of %s', (_, solve) => {
  it.each([
    ['of completion', false, 'abc|', '--b--c(a|)'],
    ['of the tasks, so early results wait', true, 'abc|', '------(abc|)'],
    ['of the tasks, even if the last one finishes early', true, 'bca|', '-b--c---(a|)'],
    ['of the tasks, before the error of the source', true, 'abc#', '------(abc#)'],
  ])('is that %s', (_order, ordered, tasks, expected) => {
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>(tasks, TASKS);
      const result$ = solve(source, long, { size: 1 }, { retry, ordered });
      expectObservable(result$).toBe(expected, undefined, error('SourceError'));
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
