import { inlineWorker } from 'rearguard/testing';
import {
  concat,
  EMPTY,
  map,
  mergeMap,
  of,
  repeat,
  retry,
  Subject,
  share,
  switchMap,
  take,
  takeUntil,
  throwError,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import { error, marbles, noX, project, upper, VARIANTS } from './variants.js';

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

/** Creates a solver that yields `count` numbers and logs what happens to its generators. */
function counting(count: number, log: string[], end: () => void = () => undefined) {
  return inlineWorker(function* (task: string) {
    try {
      for (let n = 0; n < count; n++) yield `${task}${n}`;
      end();
    } finally {
      log.push(`${task} closed`);
    }
  });
}
const VALUES = { a: 'a0', b: 'a1', c: 'a2', x: 'b0', y: 'b1', z: 'b2' };

describe.each(VARIANTS)('a generator as the solver of %s', (_, solve) => {
  it('emits its results in order in the frame of its task, and ignores its return value', () => {
    const log: string[] = [];
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a----b----|');
      const expected = '          -(abc)(xyz)|';
      expectObservable(solve(source, counting(3, log), { size: 1 })).toBe(expected, VALUES);
      expectSubscriptions(source.subscriptions).toBe('^----------!');
    })();
    expect(log).toEqual(['a closed', 'b closed']);
  });

  it('that is infinite is closed once when the subscriber stops early', () => {
    const log: string[] = [];
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-----|');
      const result$ = solve(source, counting(Number.POSITIVE_INFINITY, log), { size: 1 });
      expectObservable(result$.pipe(take(2))).toBe('-(ab|)', VALUES);
      expectSubscriptions(source.subscriptions).toBe('^!');
    })();
    expect(log).toEqual(['a closed']);
  });

  it('that throws after its results: they are delivered first, and it is closed once', () => {
    const log: string[] = [];
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot<string>('-a-----|');
      const worker = counting(2, log, () => {
        throw new RangeError('no more');
      });
      const failure = error('TaskError', { task: 'a', cause: error('RangeError') });
      expectObservable(solve(source, worker, { size: 1 })).toBe('-(ab#)', VALUES, failure);
      expectSubscriptions(source.subscriptions).toBe('^!');
    })();
    expect(log).toEqual(['a closed']);
  });

  it('that throws after its results is dead-lettered, and the next task starts', () => {
    const log: string[] = [];
    marbles(({ hot, expectObservable }) => {
      const source = hot<string>('-a----b-----|');
      const worker = counting(2, log, () => {
        throw new RangeError('no more');
      });
      const deadLetters = { next: ({ task }: { task: string }) => log.push(`${task} put aside`) };
      const expected = '          -(ab)-(xy)--|';
      expectObservable(solve(source, worker, { size: 1 }, { deadLetters })).toBe(expected, VALUES);
    })();
    expect(log).toEqual(['a closed', 'a put aside', 'b closed', 'b put aside']);
  });
});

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
