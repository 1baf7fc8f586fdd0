import { concat, EMPTY, map, of, Subject, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { error, marbles, noX, project, VARIANTS } from './variants.js';

describe.each(VARIANTS)('the results of the tasks of %s', (_, solve) => {
  it(
    'are merged from all running tasks as they are produced',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a---b---c---|');
      const a = cold<string>('     i---j---k---l---|');
      const b = cold<string>('         --m---n---|');
      const c = cold<string>('             ---o---p---|');
      const expected = '          -i---j-m-k-nol--p---|';
      expectObservable(solve(source, project({ a, b, c }), { size: 3 })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^------------!');
      expectSubscriptions(a.subscriptions).toBe('     -^---------------!');
      expectSubscriptions(b.subscriptions).toBe('     -----^---------!');
      expectSubscriptions(c.subscriptions).toBe('     ---------^----------!');
    }),
  );

  it(
    'are emitted synchronously if they are produced synchronously',
    marbles(({ hot, expectObservable }) => {
      const source = hot<string>('--a----b-|');
      const expected = '          --(ijk)x-|';
      expectObservable(solve(source, project({ a: of('i', 'j', 'k'), b: of('x') }), { size: 1 })).toBe(expected);
    }),
  );

  it(
    'may be empty, and the task still completes',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-b-|');
      const b = cold<string>('       ----|');
      const expected = '          -------|';
      expectObservable(solve(source, project({ a: EMPTY, b }), { size: 1 })).toBe(expected);
      expectSubscriptions(b.subscriptions).toBe('     ---^---!');
    }),
  );

  it(
    'never end: neither does the output, and the other workers continue',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-b-c--|');
      const a = cold<string>('     i');
      const expected = '          -i-x-y---';
      expectObservable(solve(source, project({ a, b: of('x'), c: of('y') }), { size: 2 })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^-------!');
      expectSubscriptions(a.subscriptions).toBe('     -^');
    }),
  );

  it(
    'never complete in the only slot: later tasks wait',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-b--|');
      const a = cold<string>('     i');
      const b = cold<string>('     x');
      const expected = '          -i-----';
      expectObservable(solve(source, project({ a, b }), { size: 1 })).toBe(expected);
      expectSubscriptions(a.subscriptions).toBe('     -^');
      expectSubscriptions(b.subscriptions).toBe([]);
    }),
  );

  it(
    'error: the output errors in that frame, and unsubscribes from the source and other tasks',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a---b-----c---|');
      const a = cold<string>('     --i--j---k---|');
      const b = cold<string>('         --m-#', undefined, 'broken');
      const c = cold<string>('               x|');
      const expected = '          ---i--jm-#';
      const failure = error('TaskError', { task: 'b', attempts: 1, cause: 'broken' });
      expectObservable(solve(source, project({ a, b, c }), { size: 3 })).toBe(expected, undefined, failure);
      expectSubscriptions(source.subscriptions).toBe('^--------!');
      expectSubscriptions(a.subscriptions).toBe('     -^-------!');
      expectSubscriptions(b.subscriptions).toBe('     -----^---!');
      expectSubscriptions(c.subscriptions).toBe([]);
    }),
  );

  it(
    'error with deadLetters: the other tasks continue',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const deadLetters = new Subject<unknown>();
      const source = hot<string>('-a---b-----c---|');
      const a = cold<string>('     --i--j---k---|');
      const b = cold<string>('         --m-#');
      const c = cold<string>('               --n-|');
      const expected = '          ---i--jm--k--n-|';
      const letters = '           ---------l';
      expectObservable(deadLetters).toBe(letters, {
        l: expect.objectContaining({ task: 'b', index: 1, attempts: 1, error: error('TaskError') }),
      });
      expectObservable(solve(source, project({ a, b, c }), { size: 3 }, { deadLetters })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^--------------!');
      expectSubscriptions(a.subscriptions).toBe('     -^------------!');
      expectSubscriptions(b.subscriptions).toBe('     -----^---!');
      expectSubscriptions(c.subscriptions).toBe('     -----------^---!');
    }),
  );

  it(
    'error synchronously after two values: those are delivered first',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-b-|');
      const broken = throwError(() => new RangeError('no'));
      const a = concat(of('i', 'j'), broken);
      const expected = '          -(ij#)';
      expectObservable(solve(source, project({ a }), { size: 1 })).toBe(expected, undefined, error('TaskError'));
      expectSubscriptions(source.subscriptions).toBe('^!');
    }),
  );

  it(
    'error in every task with deadLetters: the output completes empty',
    marbles(({ hot, cold, expectObservable }) => {
      const deadLetters = new Subject<{ task: string }>();
      const source = hot<string>('-a-b-|');
      const a = cold<string>('     ----#');
      const b = cold<string>('       -#');
      const expected = '          -----|';
      const tasks = '             ----ba';
      expectObservable(deadLetters.pipe(map(({ task }) => task))).toBe(tasks);
      expectObservable(solve(source, project({ a, b }), { size: 2 }, { deadLetters })).toBe(expected);
    }),
  );

  it(
    'error after the source has errored: the task error is reported',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-#');
      const a = cold<string>('     -i---#');
      const expected = '          --i---#';
      expectObservable(solve(source, project({ a }), { size: 1 })).toBe(expected, undefined, error('TaskError'));
      expectSubscriptions(source.subscriptions).toBe('^--!');
      expectSubscriptions(a.subscriptions).toBe('     -^----!');
    }),
  );

  it(
    'are absent because the solver throws: the output errors in that frame',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-x-b-|');
      const expected = '          -A-#';
      const failure = error('TaskError', { task: 'x', cause: error('RangeError', { message: 'no x' }) });
      expectObservable(solve(source, noX, { size: 2 })).toBe(expected, undefined, failure);
      expectSubscriptions(source.subscriptions).toBe('^--!');
    }),
  );

  it(
    'are absent and the task is dead-lettered: the other tasks continue',
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const deadLetters = new Subject<{ task: string }>();
      const source = hot<string>('-a-x-b-x-|');
      const expected = '          -A---B---|';
      expectObservable(solve(source, noX, { size: 2 }, { deadLetters })).toBe(expected);
      expectObservable(deadLetters).toBe('---x---y', {
        x: expect.objectContaining({ task: 'x', index: 1 }),
        y: expect.objectContaining({ task: 'x', index: 3 }),
      });
      expectSubscriptions(source.subscriptions).toBe('^--------!');
    }),
  );
});
