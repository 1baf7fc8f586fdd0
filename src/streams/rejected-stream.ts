// What a subscriber gets from a pool that is closed or has failed. Its error handler may subscribe again at once.

import { concatMap, Observable, of, subscribeOn, take, tap, throwError } from 'rxjs';
import { originOf, subscribeAs } from '../backpressure/subscriber-chain.js';
import { rxjsClock } from '../platform/clocks.js';
import { isPulled, toObservable } from '../scheduler/from-observable.js';
import type { SourceDefinition } from '../scheduler/source-definition.js';
import { queueMicrotask } from '../timers.js';

/**
 * A handler that subscribes again, as `retry` does, recurses if the error comes during the subscription. After this
 * many such errors in a row, the next one waits for a timer, so that the stack unwinds and the event loop runs.
 */
const MAX_SYNCHRONOUS_ERRORS = 64;

let synchronousErrors = 0;

/**
 * Returns an Observable that errors as soon as the stream has a task. A source that is pulled is not read, and counts
 * as having one. One that is pushed is subscribed to, so that a handler that subscribes again gets one error per value.
 */
export function rejectStream(
  { scheduler, onDropped }: Pick<SourceDefinition<unknown>, 'scheduler' | 'onDropped'>,
  error: unknown,
): Observable<never> {
  const task$ = isPulled(scheduler)
    ? of(undefined)
    : unlessPulled(toObservable(scheduler as Observable<unknown>).pipe(take(1), tap(onDropped)));
  return new Observable<never>((subscriber) => {
    const error$ = throwError(() => error);
    let isSubscribing = true;
    // Only an error during the subscription can recurse: see `MAX_SYNCHRONOUS_ERRORS`.
    const fail = () => {
      if (!isSubscribing) return error$;
      return mayFailAtOnce() ? error$ : error$.pipe(subscribeOn(rxjsClock));
    };
    task$.pipe(concatMap(fail)).subscribe(subscriber);
    isSubscribing = false;
  });
}

/** Mirrors an Observable, but emits at once if it turns out to start a pulled source, as `merge` and `defer` can. */
const unlessPulled = (values$: Observable<unknown>): Observable<unknown> =>
  new Observable((subscriber) => {
    let hasPulledSource = false;
    const next = () => subscriber.next(undefined);
    const observer = {
      next,
      error: (error: unknown) => subscriber.error(error),
      complete: () => subscriber.complete(),
    };
    // The first callback is called for each stage, such as a `pullFrom`, that the subscription starts.
    subscribeAs(
      (connection) => {
        hasPulledSource ||= originOf(connection.subscriber)?.isPulled === true;
      },
      () => subscriber.add(values$.subscribe(observer)),
    );
    if (!hasPulledSource) return;
    next();
    subscriber.complete();
  });

/** Counts a synchronous error, and returns whether it is within the limit. A microtask resets the count. */
function mayFailAtOnce(): boolean {
  if (synchronousErrors === 0) {
    queueMicrotask(() => {
      synchronousErrors = 0;
    });
  }
  return synchronousErrors++ < MAX_SYNCHRONOUS_ERRORS;
}
