// Finds the start of a pipe, so that a graceful shutdown can end the input there as `takeUntil` would. Scheduler threads
// use it too, so it imports no code of RxJS.

import type { Observable, Subscriber } from 'rxjs';
import { isAsyncIterable, isObservableLike } from '../interop.js';
import { tryOr } from '../try-or.js';
import { forwardsTo, lastStepOf, observableLike } from './rxjs-internals.js';

/** One Observable of a pipe, while it is subscribed to. */
interface Step {
  /** Removed when it has ended, so that the state of its operator can be collected. */
  subscriber?: Subscriber<unknown> | undefined;
  /** The step that its operator has last subscribed to. Absent at the start of the pipe. */
  source?: Step | undefined;
}

/** Records the subscribers of one subscription to `first$.pipe(…)`. It adds none, so values cost nothing extra. */
export class PipeRecorder {
  private readonly consumer: Step = {};
  private end: ((subscriber: Subscriber<unknown>) => void) | undefined;

  /** Returns an Observable that behaves like `pipe$`, an Observable of RxJS 7. Subscribe to it once. */
  record<T>(pipe$: Observable<T>, output: Step = this.consumer): Observable<T> {
    return observableLike(pipe$, (subscriber) => {
      const feedsOperator = output !== this.consumer;
      if (feedsOperator) {
        // What lies before `share` or `connect` may have other consumers.
        if (!output.subscriber || !forwardsTo(subscriber, output.subscriber)) return pipe$.subscribe(subscriber);
        if (this.end) return this.end(output.subscriber);
      }
      const step: Step = { subscriber };
      output.source = step;
      subscriber.add(() => {
        step.subscriber = undefined;
      });
      const last = lastStepOf(pipe$);
      if (last) return last.operator.call(subscriber, this.record(last.source, step));
      if (!feedsOperator) return pipe$.subscribe(subscriber);
      // `merge(a$, b$)` is built as `of(a$, b$).pipe(mergeAll())`, and counts as one source.
      const hasEmittedSource = subscribeAndDetectSources(pipe$, subscriber);
      if (hasEmittedSource && subscriber.closed) output.source = undefined;
    });
  }

  /**
   * Calls `end` with the subscriber of the first Observable, unless that has ended. From now on, an operator that
   * subscribes to its source again, as `retry` and `repeat` do, reads nothing: `end` is called with its subscriber.
   */
  endAtStart(end: (subscriber: Subscriber<unknown>) => void): void {
    this.end = end;
    let step = this.consumer;
    while (step.source) step = step.source;
    if (step.subscriber) end(step.subscriber);
  }
}

/** Subscribes, and tells whether the Observable has emitted a source before that call returned. */
function subscribeAndDetectSources<T>(first$: Observable<T>, subscriber: Subscriber<T>): boolean {
  const { next } = subscriber;
  let hasEmittedSource = false;
  const inspect = (value: T): void => {
    hasEmittedSource ||= isSource(value);
    next.call(subscriber, value);
  };
  subscriber.next = inspect;
  first$.subscribe(subscriber);
  if (subscriber.next === inspect) subscriber.next = next;
  return hasEmittedSource;
}

function isSource(value: unknown): boolean {
  // A proxy may reject being inspected.
  return typeof value === 'object' && !!value && tryOr(() => isObservableLike(value) || isAsyncIterable(value), false);
}
