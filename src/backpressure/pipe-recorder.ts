// Finds the start of a pipe, so that a graceful shutdown can end the input there as `takeUntil` would. Scheduler
// threads use it too, so it imports no code of RxJS.
//
// Subscribers alone do not tell the source of an operator from its other inputs, but Observables do: in RxJS 7,
// `a$.pipe(map(f))` is `{ source: a$, operator }`, and subscribing to it runs `operator.call(subscriber, source)`.
// `record` makes that call itself, with a recording wrapper in place of `source`. When the operator subscribes to the
// wrapper, the same happens one step further upstream. For `a$.pipe(map(f), filter(g))`, that builds this list:
//
//   consumer ─source─► step of filter ─source─► step of map ─source─► step of a$
//
// An unbroken chain of subscribers leads from every step in the list to the consumer. So completing the subscriber of
// the furthest step flushes the operators after it, and completes no other consumer.

import type { Observable, Subscriber } from 'rxjs';
import { isAsyncIterable, isObservableLike } from '../interop.js';
import { tryOr } from '../try-or.js';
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

  /**
   * Returns an Observable that behaves like `pipe$`, an Observable of RxJS 7. Subscribe to it once.
   *
   * @param output - in recursive calls, the step whose operator has `pipe$` as its source
   */
  record<T>(pipe$: Observable<T>, output: Step = this.consumer): Observable<T> {
    return observableLike(pipe$, (subscriber) => {
      const feedsOperator = output !== this.consumer;
      if (feedsOperator) {
        // Recording stops if no chain leads from here to the operator's output. That is so with `share` or `connect`,
        // which emit through a Subject: what lies before them may have other consumers, and must not be completed.
        if (!output.subscriber || !forwardsTo(subscriber, output.subscriber)) return pipe$.subscribe(subscriber);
        // If an operator such as `retry` resubscribes during a shutdown, its output is ended and nothing more is read.
        if (this.end) return this.end(output.subscriber);
      }
      const step: Step = { subscriber };
      output.source = step;
      subscriber.add(() => {
        step.subscriber = undefined;
      });
      // If `pipe$` ends in an operator, apply that as RxJS would, and record its source in turn.
      const last = lastStepOf(pipe$);
      if (last) return last.operator.call(subscriber, this.record(last.source, step));
      // Otherwise, `pipe$` is the first Observable. If no operator follows it, it is certainly the start.
      if (!feedsOperator) return pipe$.subscribe(subscriber);
      // RxJS builds `merge(a$, b$)` like `of(a$, b$).pipe(mergeAll())`. That `of` completes at once, so a shutdown
      // would find nothing to end while `a$` and `b$` run on. Such a step is taken off the list, which makes the next
      // operator the start. A step that is still open stays, because it can be ended. So does `of(1, 2)`: its plain
      // values are the whole input, and the operators after it must be left to finish them.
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

/** Subscribes, and returns whether `first$` has emitted an Observable or an async iterable during that call. */
function subscribeAndDetectSources<T>(first$: Observable<T>, subscriber: Subscriber<T>): boolean {
  const { next } = subscriber;
  let hasEmittedSource = false;
  const inspect = (value: T): void => {
    hasEmittedSource ||= isSource(value);
    next.call(subscriber, value);
  };
  subscriber.next = inspect;
  first$.subscribe(subscriber);
  // If other code, such as `observeInners`, has wrapped `next` in the meantime, its wrapper has to stay.
  if (subscriber.next === inspect) subscriber.next = next;
  return hasEmittedSource;
}

function isSource(value: unknown): boolean {
  // A proxy may reject being inspected.
  return typeof value === 'object' && !!value && tryOr(() => isObservableLike(value) || isAsyncIterable(value), false);
}
