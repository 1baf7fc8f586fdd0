import type { SolveOptions } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { catchError, of, Subject, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { error, marbles, project, VARIANTS } from './variants.js';

type Options = SolveOptions<string, string>;

const thrown = new RangeError('no x');
const unlessX = <V>(text: string, value: V): V => {
  if (text === 'x') throw thrown;
  return value;
};

/** Callbacks of the pool. Each throws for the task `x` or for its result. */
const CALLED: [string, Options][] = [
  ['key', { key: (task) => unlessX(task, task) }],
  ['priority', { priority: (task) => unlessX(task, 0) }],
  ['processResult', { processResult: (result, task) => unlessX(task, result) }],
];
/** Callbacks that the pool calls after `x` has failed. */
const CALLED_AFTER_FAILURE: [string, Options][] = [
  ['retry.shouldRetry', { retry: { count: 1, shouldRetry: (_, task) => unlessX(task, true) } }],
  ['deadLetters.next', { deadLetters: { next: ({ task }) => unlessX(task, undefined) } }],
];

describe.each(VARIANTS)('a callback of %s', (_, solve) => {
  it.each(CALLED)(
    'throws: %s. The output errors in that frame, and unsubscribes from the source and tasks',
    (_option, options) => {
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---x---c--|');
        const a = cold<string>('     i---------j---|');
        const x = of('x');
        const expected = '          -i---#';
        expectObservable(solve(source, project({ a, x }), { size: 2 }, options)).toBe(expected, undefined, thrown);
        expectSubscriptions(source.subscriptions).toBe('^----!');
        expectSubscriptions(a.subscriptions).toBe('     -^---!');
      })();
    },
  );

  it.each(CALLED_AFTER_FAILURE)(
    "throws: %s. The output errors with that error instead of the task's",
    (_option, options) => {
      marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
        const source = hot<string>('-a---x---c--|');
        const a = cold<string>('     i---------j---|');
        const x = throwError(() => new Error('of the solver'));
        const expected = '          -i---#';
        expectObservable(solve(source, project({ a, x }), { size: 2 }, options)).toBe(expected, undefined, thrown);
        expectSubscriptions(source.subscriptions).toBe('^----!');
        expectSubscriptions(a.subscriptions).toBe('     -^---!');
      })();
    },
  );

  it.each<[string, string, Options]>([
    ['retry.delay', 'retry.delay', { retry: { count: 1, delay: () => -1 } }],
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
      expectObservable(solve(source, project({}), { size: 1 }, { key })).toBe('#', undefined, thrown);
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
