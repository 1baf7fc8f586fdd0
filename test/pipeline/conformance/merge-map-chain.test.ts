import { mergeMap, of, repeat, retry, share, switchMap, take, takeUntil } from 'rxjs';
import { describe, it } from 'vitest';
import { error, marbles, noX, project, upper, VARIANTS } from './variants.js';

describe.each(VARIANTS)('%s in a chain', (_, solve) => {
  it(
    'propagates unsubscription through pass-through operators',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a--b---c----|');
      const a = cold<string>('     --i---j---k---|');
      const b = cold<string>('        -x----y|');
      const leave = '             --------!';
      const expected = '          ---i-x-j-';
      const before$ = source.pipe(mergeMap((task) => of(task)));
      const after$ = solve(before$, project({ a, b }), { size: 2 }).pipe(mergeMap((result) => of(result)));
      expectObservable(after$, leave).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^-------!');
      expectSubscriptions(a.subscriptions).toBe('     -^------!');
      expectSubscriptions(b.subscriptions).toBe('     ----^---!');
    }),
  );

  it(
    'a downstream take() unsubscribes from the source and running tasks with its last result',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a--b---c----|');
      const a = cold<string>('     --i---j---k---|');
      const b = cold<string>('        -x----y|');
      const expected = '          ---i-(x|)';
      expectObservable(solve(source, project({ a, b }), { size: 2 }).pipe(take(2))).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^----!');
      expectSubscriptions(a.subscriptions).toBe('     -^---!');
      expectSubscriptions(b.subscriptions).toBe('     ----^!');
    }),
  );

  it(
    'a downstream take(1) takes one of several results in the same frame',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-(ab)-c|');
      const a = cold<string>('     (ij)---k|');
      const b = cold<string>('     -x|');
      const expected = '          -(i|)';
      expectObservable(solve(source, project({ a, b }), { size: 1 }).pipe(take(1))).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^!');
      expectSubscriptions(a.subscriptions).toBe('     -(^!)');
      expectSubscriptions(b.subscriptions).toBe([]);
    }),
  );

  it(
    'a downstream take(1) starts no second task from a synchronous source',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const a = cold<string>('  --i--j|');
      const b = cold<string>('  x|');
      const expected = '        --(i|)';
      const result$ = solve(of('a', 'b', 'b'), project({ a, b }), { size: 1 });
      expectObservable(result$.pipe(take(1))).toBe(expected);
      expectSubscriptions(a.subscriptions).toBe('^-!');
      expectSubscriptions(b.subscriptions).toBe([]);
    }),
  );

  it(
    'a downstream take(0) subscribes to nothing',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a-|');
      expectObservable(solve(source, upper, { size: 1 }).pipe(take(0))).toBe('|');
      expectSubscriptions(source.subscriptions).toBe([]);
    }),
  );

  it(
    'a downstream takeUntil() unsubscribes from the source and running tasks when notified',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a--b---c----|');
      const a = cold<string>('     --i---j---k---|');
      const b = cold<string>('        -x----y|');
      const notice = hot('        ------n------');
      const expected = '          ---i-x|';
      expectObservable(solve(source, project({ a, b }), { size: 2 }).pipe(takeUntil(notice))).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^-----!');
      expectSubscriptions(a.subscriptions).toBe('     -^----!');
      expectSubscriptions(b.subscriptions).toBe('     ----^-!');
    }),
  );

  it(
    'an upstream takeUntil() ends only the source, and pulled tasks finish',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a--b---c----|');
      const a = cold<string>('     --i---j-|');
      const notice = hot('        ---n---------');
      const expected = '          ---i---j-|';
      expectObservable(solve(source.pipe(takeUntil(notice)), project({ a }), { size: 2 })).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^--!');
      expectSubscriptions(a.subscriptions).toBe('     -^-------!');
    }),
  );

  it(
    'is unsubscribed from by switchMap() in the frame of the next value',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const outer = hot('    -x------y------|');
      const source = cold<string>('-a-b---|');
      const a = cold<string>('         --i-----j|');
      const b = cold<string>('           --k--l-|');
      const expected = '     ----i-k----i-k--lj|';
      const result$ = outer.pipe(switchMap(() => solve(source, project({ a, b }), { size: 2 })));
      expectObservable(result$).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe(['-^------!', '--------^------!']);
      expectSubscriptions(a.subscriptions).toBe(['--^-----!', '---------^--------!']);
      expectSubscriptions(b.subscriptions).toBe(['----^---!', '-----------^------!']);
    }),
  );

  it(
    'shared: one subscription for all, which ends with the last of them',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a--b---c----|');
      const a = cold<string>('     --i---j---k---|');
      const shared$ = solve(source, project({ a, b: of('x'), c: of('y') }), { size: 2 }).pipe(share());
      expectObservable(shared$, '^----!').toBe('   ---ix');
      expectObservable(shared$, '----^----!').toBe('----x--jy');
      expectSubscriptions(source.subscriptions).toBe('^--------!');
      expectSubscriptions(a.subscriptions).toBe('     -^-------!');
    }),
  );

  it(
    'shared: a subscriber after completion starts a new subscription',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a-|');
      const shared$ = solve(source, upper, { size: 1 }).pipe(share());
      expectObservable(shared$).toBe('            -A-|');
      expectObservable(shared$, '-----^').toBe('  ------A-|');
      expectSubscriptions(source.subscriptions).toBe(['^--!', '-----^--!']);
    }),
  );

  it(
    'is restarted by retry() in the frame of its error, with the same pool or new workers',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a-x-|');
      const expected = '           -A--A-#';
      const failure = error('TaskError', { task: 'x' });
      expectObservable(solve(source, noX, { size: 1 }).pipe(retry(1))).toBe(expected, undefined, failure);
      expectSubscriptions(source.subscriptions).toBe(['^--!', '---^--!']);
    }),
  );

  it(
    'is restarted by repeat() in the frame of its completion, with the same pool or new workers',
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const source = cold<string>('-a-|');
      const expected = '           -A--A-|';
      expectObservable(solve(source, upper, { size: 1 }).pipe(repeat(2))).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe(['^--!', '---^--!']);
    }),
  );

  it(
    'can be chained, and unsubscription reaches the source through both stages',
    marbles(({ hot, cold, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a--b------|');
      const a = cold<string>('     --i---j---k---|');
      const b = cold<string>('        -i------|');
      const i = cold<string>('       -x--y-|');
      const leave = '             ------!';
      const expected = '          ----x-';
      const first$ = solve(source, project({ a, b }), { size: 2 });
      expectObservable(solve(first$, project({ i }), { size: 1 }), leave).toBe(expected);
      expectSubscriptions(source.subscriptions).toBe('^-----!');
      expectSubscriptions(a.subscriptions).toBe('     -^----!');
      expectSubscriptions(b.subscriptions).toBe('     ----^-!');
      expectSubscriptions(i.subscriptions).toBe('     ---^--!');
    }),
  );
});
