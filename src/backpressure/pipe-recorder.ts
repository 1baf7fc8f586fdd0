// Finds the start of a pipe, so that a graceful shutdown can end the input there as `takeUntil` would. Scheduler
// threads use it too, so it imports no code of RxJS.
//
// Subscribers alone do not tell the source of an operator from its other inputs, but Observables do: in RxJS 7,
// `a$.pipe(map(f))` is `{ source: a$, operator }`, and subscribing to it runs `operator.call(subscriber, source)`.
// The recorder makes that call itself, with a stand-in for `source`. When the operator subscribes to the stand-in, the
// same happens one step further upstream. For `a$.pipe(map(f), filter(g))`, that builds this list:
//
//   consumer ─source─► step of filter ─source─► step of map ─source─► step of a$
//
// An unbroken chain of subscribers leads from every step in the list to the consumer. So completing the subscriber of
// the furthest step flushes the operators after it, and completes no other consumer.

import type { Observable, Subscriber, TeardownLogic } from 'rxjs';
import { isObject } from '../utils/is-object.js';
import { isAsyncIterable } from '../utils/iterators.js';
import { isObservableLike } from '../utils/observables.js';
import { tryOr } from '../utils/try-or.js';
import { forwardsTo, lastStepOf, observableLike } from './rxjs-internals.js';

/** One Observable of a pipe, while it is subscribed to. */
interface Step {
  /** The subscriber that it emits to. Removed when that has ended, so that the operator's state can be collected. */
  subscriber?: Subscriber<unknown> | undefined;
  /** The step that its operator has last subscribed to. Absent at the start of the pipe. */
  source?: Step | undefined;
}

/** Records the subscribers of one subscription to `first$.pipe(…)`. It adds none, so values cost nothing extra. */
export class PipeRecorder {
  /** A placeholder for whoever subscribes to the whole pipe. Its `source` is the last step. */
  private readonly consumer: Step = {};
  /** The callback of `endAtStart`. Set once a shutdown has begun. */
  private end: ((subscriber: Subscriber<unknown>) => void) | undefined;

  /** Returns an Observable that behaves like `pipe$`, an Observable of RxJS 7. Subscribe to it once. */
  record<T>(pipe$: Observable<T>): Observable<T> {
    return observableLike(pipe$, (subscriber) => this.addStep(pipe$, subscriber, this.consumer));
  }

  /**
   * Subscribes to `pipe$`, and records that as the step before `output`. It recurses towards the start of the pipe: for
   * `a$.pipe(map(f))`, it records the subscriber of `map`, and then that of `a$`. A shutdown ends the earliest step.
   */
  private addStep<T>(pipe$: Observable<T>, subscriber: Subscriber<T>, output: Step): TeardownLogic {
    const step: Step = { subscriber };
    output.source = step;
    subscriber.add(() => {
      step.subscriber = undefined;
    });
    // If `pipe$` ends in an operator, apply that as RxJS would, but to a stand-in for its source that records it in
    // turn.
    const last = lastStepOf(pipe$);
    if (last) return last.operator.call(subscriber, this.standIn(last.source, step));

    const isWholePipe = output === this.consumer;
    if (isWholePipe) return pipe$.subscribe(subscriber);
    // RxJS builds `merge(a$, b$)` like `of(a$, b$).pipe(mergeAll())`. That `of` has completed at once, so ending it
    // would not stop `a$` and `b$`. Its step is removed, which makes the operator after it the start of the pipe.
    const wasListOfSources = subscribeAndDetectSources(pipe$, subscriber) && subscriber.closed;
    if (wasListOfSources) output.source = undefined;
  }

  /**
   * Returns the Observable that an operator gets in place of its `source$`. When the operator subscribes to it, that is
   * recorded as the step before `output`, the operator's own step.
   */
  private standIn<T>(source$: Observable<T>, output: Step): Observable<T> {
    return observableLike(source$, (subscriber) => {
      // With `share` or `connect`, values reach the operator's output only through a Subject. What lies before that may
      // have other consumers, so a shutdown must not end it, and it is not recorded.
      if (!output.subscriber || !forwardsTo(subscriber, output.subscriber)) return source$.subscribe(subscriber);
      // `end` is set once a shutdown has begun. If `retry` then resubscribes, its output is ended and nothing is read.
      if (this.end) return this.end(output.subscriber);
      return this.addStep(source$, subscriber, output);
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

/**
 * Subscribes, and returns whether `first$` has emitted an Observable or an async iterable during that call: true for
 * `of(a$, b$)`, and false for `of(1, 2)`. To see the values, it wraps `subscriber.next` for that time.
 *
 * `merge(a$, b$)` begins with such a list of sources. A shutdown must know, because ending the list stops none of them.
 */
function subscribeAndDetectSources<T>(first$: Observable<T>, subscriber: Subscriber<T>): boolean {
  const { next } = subscriber;
  let hasEmittedSource = false;
  const inspect = (value: T): void => {
    hasEmittedSource ||= isSource(value);
    next.call(subscriber, value);
  };
  subscriber.next = inspect;
  first$.subscribe(subscriber);
  // If other code has wrapped `next` in the meantime, its wrapper has to stay.
  if (subscriber.next === inspect) subscriber.next = next;
  return hasEmittedSource;
}

function isSource(value: unknown): boolean {
  // A proxy may reject being inspected.
  return isObject(value) && tryOr(() => isObservableLike(value) || isAsyncIterable(value), false);
}
