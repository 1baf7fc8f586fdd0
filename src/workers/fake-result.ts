// Lets a fake solver of `inlineWorker` take virtual time in a call. It returns an Observable of one value, such as
// `timer(10)`, where a real solver would return a promise.

import {
  asapScheduler,
  fromEvent,
  isObservable,
  map,
  type Observable,
  observeOn,
  take,
  takeUntil,
  toArray,
} from 'rxjs';
import type { SolverTask } from '../solver/task-context.js';

/**
 * Returns the outcome of a task that may have only one result, if its fake solver has returned an Observable. Like a
 * promise, it has either one value or an error, and never notifies synchronously.
 */
export function fakeResultOf(task: SolverTask, returned: unknown): Observable<unknown> | undefined {
  const mayStream = task.frame.credit > 0;
  // The runner fails an aborted task without subscribing.
  if (mayStream || task.cancellation || !isObservable(returned)) return undefined;
  return returned.pipe(
    takeUntil(fromEvent(task.signal, 'abort')),
    // A second value is already one too many, and an `interval` would never end.
    take(2),
    toArray(),
    map((values) => {
      if (task.cancellation) throw task.cancellation.reason;
      if (values.length === 1) return values[0];
      throw new TypeError(
        `the solver returned an Observable of ${values.length === 0 ? 'no value' : 'several values'}, but this task ` +
          'must have exactly one result: emit one value, return an array, or use solveWith(pool) in place of run() or ' +
          'run$(). A task also has only one result with remote(), with a journal of redelivered messages, and with ' +
          'onOutcome but no processResult',
      );
    }),
    observeOn(asapScheduler),
  );
}
