// What happens to a task after a failed attempt: it runs again, returns to its broker, or fails.

import { type Observable, Subject, take, takeUntil, throwIfEmpty } from 'rxjs';
import type { Task } from '../base/types/task.js';
import type { DispatchState } from './dispatch-state.js';
import { taskError } from './task-errors.js';
import {
  canRerun,
  failStream,
  failUnlessSignalled,
  lastFailure,
  park,
  recordFailure,
  removeParked,
  reportRetry,
  settleReturned,
} from './task-lifecycle.js';
import type { RetryDelay } from './types.js';

/** Applies the `retry` option to an attempt that has ended in `thrown`. */
export function retryOrFail(state: DispatchState, task: Task, error: Error, thrown: unknown, runTime: number): void {
  const stream = state.streamOf(task);
  let delay: RetryDelay | undefined;
  try {
    delay = stream.handlers.retryAfter(task, thrown);
  } catch (ruleError) {
    return failStream(state, task, ruleError);
  }
  recordFailure(state, task, error, runTime);
  const broker = brokerOf(state, task);
  broker?.attemptFailed(task.value, thrown);
  if (!broker && !canRerun(task)) failUnlessSignalled(state, task);
  else if (typeof delay === 'object') waitForNotifier(state, task, delay, thrown);
  else if (!scheduleRetry(state, task, delay, () => reportRetry(state, task, delay ?? 0)))
    failUnlessSignalled(state, task);
}

/** A streaming task is never redelivered, because only this pool knows which of its results were delivered. */
const brokerOf = (state: DispatchState, task: Task) =>
  task.streamed ? undefined : state.streamOf(task).handlers.source.broker;

/** Schedules the next attempt, through the broker if that takes the task. Returns false if there is none. */
function scheduleRetry(state: DispatchState, task: Task, delay: number | undefined, report: () => void): boolean {
  const stream = state.streamOf(task);
  const isRedelivered = brokerOf(state, task)?.redeliver(task.value, task.attempts, delay);
  if (!isRedelivered && (delay === undefined || !canRerun(task))) return false;
  stream.counters.retried++;
  report();
  if (isRedelivered) settleReturned(state, stream, [task]);
  else park(state, task, 'retry', delay);
  // The timer is due in the next round at the earliest, so observers are notified of the failure before the next
  // attempt.
  if (!isRedelivered && delay === 0) state.effects.push(() => state.touch(stream));
  return true;
}

/** Parks a task until `notifier$` emits. The task fails if it errors or completes first. */
function waitForNotifier(state: DispatchState, task: Task, notifier$: Observable<unknown>, thrown: unknown): void {
  const stream = state.touch(state.streamOf(task));
  const failure = lastFailure(task);
  const unparked$ = new Subject<void>();
  stream.parked.set(task, { reason: 'retry', timer: undefined, onRemoved: () => unparked$.next() });

  let isReported = false;
  const report = (): void => {
    if (!isReported) reportRetry(state, task, undefined);
    isReported = true;
  };
  const failWith = (cause: unknown): void => {
    const error = cause === thrown ? failure.error : taskError({ ...task, attempts: failure.attempt - 1 }, cause);
    task.history = task.history?.map((each) => (each === failure ? { ...failure, error } : each));
    // Observers must not count the running time of the attempt twice.
    failUnlessSignalled(state, task, isReported ? { ...failure, error, runTime: 0 } : undefined);
  };
  const resume = (next: () => void): void => state.post(() => removeParked(state, stream, task) && next());

  state.effects.push(() => {
    const subscription = notifier$
      .pipe(
        throwIfEmpty(() => thrown),
        take(1),
        takeUntil(unparked$),
      )
      .subscribe({
        next: () => resume(() => scheduleRetry(state, task, 0, report) || failWith(thrown)),
        error: (cause) => resume(() => failWith(cause)),
      });
    // Observers are notified of the failed attempt now, so that its span does not include the wait.
    if (!subscription.closed) state.post(() => stream.parked.has(task) && report());
  });
}
