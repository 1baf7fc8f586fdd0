// What a subscriber gets from a pool that is closed or has failed. Its error handler may subscribe again at once.

import { concatMap, Observable, of, subscribeOn, take, tap, throwError } from 'rxjs';
import { originOf, subscribeAs } from '../backpressure/subscriber-chain.js';
import type { Connection } from '../backpressure/types.js';
import { rxjsClock } from '../base/platform/clocks.js';
import { isPulled, toObservable } from '../scheduler/from-observable.js';
import type { SourceDefinition } from '../scheduler/source-definition.js';
import { queueMicrotask } from '../utils/timers.js';

/**
 * A handler that subscribes again, as `retry` does, recurses if the error comes during the subscription. After this
 * many such errors in a row, the next one waits for a timer, so that the stack unwinds and the event loop runs.
 */
const MAX_SYNCHRONOUS_ERRORS = 64;

let synchronousErrors = 0;

/**
 * Returns what a subscriber to `solveWith(pool)` gets if the pool is closed or has failed: an Observable that errors as
 * soon as there is a task to reject.
 * - A scheduler that is pulled, such as an array or a generator, is not read. The error comes at once.
 * - A scheduler that pushes, such as a Subject, is subscribed to. Its first value goes to `onDropped` and causes the
 *   error, so `retry()` gets one error for each value instead of looping.
 */
export function rejectStream(
  { scheduler, onDropped }: Pick<SourceDefinition<unknown>, 'scheduler' | 'onDropped'>,
  error: unknown,
): Observable<never> {
  const firstTask$ = isPulled(scheduler)
    ? of(undefined)
    : whenTaskComes(toObservable(scheduler as Observable<unknown>).pipe(take(1), tap(onDropped)));
  return new Observable<never>((subscriber) => {
    const error$ = throwError(() => error);
    let isSubscribing = true;
    // If the error comes during the subscription, `retry()` subscribes again on the same stack. After many such errors
    // in a row, the next one waits for a timer, so that the stack cannot overflow.
    const fail = () => {
      const mustWait = isSubscribing && !mayFailAtOnce();
      return mustWait ? error$.pipe(subscribeOn(rxjsClock)) : error$;
    };
    firstTask$.pipe(concatMap(fail)).subscribe(subscriber);
    isSubscribing = false;
  });
}

/**
 * Emits `undefined` when an Observable scheduler has a task, which is normally when it emits a value.
 *
 * But it may hide a source that is pulled, as in `defer(() => pullFrom(rows))`. Such a source counts as always having a
 * task, so this then emits and completes at once.
 */
const whenTaskComes = (scheduler$: Observable<unknown>): Observable<unknown> =>
  new Observable((subscriber) => {
    let hasPulledSource = false;
    const emit = () => subscriber.next(undefined);
    const observer = {
      next: emit,
      error: (error: unknown) => subscriber.error(error),
      complete: () => subscriber.complete(),
    };
    const onStageStarted = (connection: Connection): void => {
      hasPulledSource ||= originOf(connection.subscriber)?.isPulled === true;
    };
    // `subscribeAs` runs the subscription, and reports each stage that it starts, such as a `pullFrom`.
    subscribeAs(onStageStarted, () => subscriber.add(scheduler$.subscribe(observer)));
    if (!hasPulledSource) return;
    emit();
    subscriber.complete();
  });

/**
 * Counts an error that is due during a subscription, and returns whether it may be emitted synchronously. The limit
 * keeps `retry()` on a closed pool from overflowing the stack. A microtask resets the count once the stack has unwound.
 */
function mayFailAtOnce(): boolean {
  if (synchronousErrors === 0) {
    queueMicrotask(() => {
      synchronousErrors = 0;
    });
  }
  return synchronousErrors++ < MAX_SYNCHRONOUS_ERRORS;
}
