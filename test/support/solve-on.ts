// Shorthands for the usual ways to run a scheduler on an open pool.
import {
  type Outcome,
  type PausableObservable,
  type Pool,
  pullFrom,
  type Scheduler,
  type SolveOptions,
  solveWith,
} from 'rearguard';
import { from, ignoreElements, lastValueFrom, Observable, toArray } from 'rxjs';

type Arguments<T, R, P> = [
  pool: Pool<T, R>,
  tasks: Scheduler<NoInfer<T>>,
  options?: SolveOptions<NoInfer<T>, NoInfer<R>, P> | undefined,
];

export const solveOn = <T, R, P = R>(...[pool, tasks, options]: Arguments<T, R, P>): PausableObservable<NoInfer<P>> =>
  pullFrom(tasks).pipe(solveWith(pool as Pool<unknown, unknown>, options as never)) as PausableObservable<P>;

export const iterateOn = <T, R, P = R>(...given: Arguments<T, R, P>): AsyncIterableIterator<NoInfer<P>> =>
  pullFrom(solveOn(...given))[Symbol.asyncIterator]();

function rethrow(reason: Error): never {
  throw reason;
}

/** Resolves with all results, in the order of their tasks. Rejects if a shutdown cuts them short. */
export const solveAll = async <T, R, P = R>(...[pool, tasks, options]: Arguments<T, R, P>): Promise<NoInfer<P>[]> =>
  lastValueFrom(solveOn(pool, tasks, { ordered: true, onInterrupted: rethrow, ...options }).pipe(toArray()));

/** Emits what `onOutcome` receives. An array is pushed, so that its tasks are batched from the start. */
export const outcomesOn = <T, R>(...[pool, tasks, options]: Arguments<T, R, NoInfer<R>>): Observable<Outcome<T, R>> =>
  new Observable((subscriber) =>
    solveOn(pool, Array.isArray(tasks) ? from(tasks as T[]) : tasks, {
      ...options,
      onOutcome: (outcome) => subscriber.next(outcome),
    })
      .pipe(ignoreElements())
      .subscribe(subscriber),
  );
