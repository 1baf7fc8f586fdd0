// Calls one of the user's callbacks for a series of items, and awaits the promise or Observable that it returns.

import { concat, last as lastValue, NEVER, Observable, takeUntil } from 'rxjs';
import type { ShouldYield, YieldPoints } from '../base/platform/time-slicer.js';
import { ArrayQueue } from '../utils/collections.js';
import { isThenable } from '../utils/properties.js';
import { returnedObservable } from './returned-observable.js';

export interface CallHandlers<I> {
  /**
   * Emits when no call is awaited any more, which unsubscribes from their Observables. The calls of `onOutcome` have
   * none, because a broker needs its answer however the stream ends.
   */
  readonly finished$?: Observable<void>;
  /** Calls the user's function. May throw, or return a promise or an Observable. */
  call(item: I): unknown;
  threw(item: I, error: unknown): void;
  /** Called after each call, even one that threw. */
  done(item: I, returned: unknown): void;
  /** Runs the continuation of an asynchronous call. */
  resume(work: () => void): void;
}

/** A call that is not reported as `done` before the earlier ones are. */
interface OrderedCall<I> {
  readonly item: I;
  returned: unknown;
  isDone: boolean;
}

/**
 * Calls a function for each item, in order and with limited concurrency. Unlike `mergeMap`, it allocates nothing for a
 * call that returns synchronously.
 */
export class CallQueue<I> {
  concurrency: number;
  /** Whether calls are `done` in the order in which they began. */
  keepsOrder = false;
  private readonly calls: CallHandlers<I>;
  /** The items whose call has not begun. */
  private readonly backlog = new ArrayQueue<I>();
  /** With `keepsOrder`: the calls that have begun and are not yet reported as `done`, oldest first. */
  private readonly inOrder = new ArrayQueue<OrderedCall<I>>();
  private readonly shouldYield: ShouldYield | undefined;
  /** Number of calls whose promise is pending. */
  private running = 0;
  /** Set during the synchronous part of a call, from which user code may re-enter `start`. */
  private isWorking = false;
  /** Whether any call has returned a promise. It tells the time slicer that items can pile up here. */
  private isAsync = false;

  constructor(calls: CallHandlers<I>, concurrency: number = Infinity, slicer?: YieldPoints) {
    this.calls = calls;
    this.concurrency = concurrency;
    this.shouldYield = slicer?.yieldPoint(() => calls.resume(() => this.start()));
  }

  get isIdle(): boolean {
    return this.running + this.backlog.size === 0 && !this.isWorking;
  }

  push(item: I): void {
    this.backlog.push(item);
  }

  /** Starts calls up to the concurrency limit. An item that is pushed during a call waits until that call returns. */
  start(): void {
    while (!this.isWorking && this.running < this.concurrency && this.backlog.size > 0) {
      // If the time slice is over, the slicer calls `start` again in a later one.
      if (this.shouldYield?.(this.isAsync)) return;
      this.isWorking = true;
      try {
        this.begin(this.backlog.take());
      } finally {
        this.isWorking = false;
      }
    }
  }

  /** Makes the call for an item. A synchronous call is `done` at once, unless earlier ones are still `inOrder`. */
  private begin(item: I): void {
    const { calls, inOrder } = this;
    let returned: unknown;
    let promise: Promise<unknown> | undefined;
    try {
      returned = calls.call(item);
      promise = isThenable(returned) ? Promise.resolve(returned) : lastValueOf(returned, calls);
    } catch (error) {
      calls.threw(item, error);
    }
    if (promise) this.await(item, promise);
    else if (inOrder.size > 0) inOrder.push({ item, returned, isDone: true });
    else calls.done(item, returned);
  }

  /** Counts a call as running until its promise settles, and any Observable that it resolves to has ended. */
  private await(item: I, promise: Promise<unknown>): void {
    const { calls } = this;
    // Calls may finish in any order. If their items must leave in order, each reserves its place now.
    const place = this.keepsOrder ? { item, returned: undefined, isDone: false } : undefined;
    if (place) this.inOrder.push(place);
    this.running++;
    // From now on, the time slicer must expect items to pile up here.
    this.isAsync = true;

    // `resume` re-enters the sink: it restores the consumer's async context, and reports the capacity that was freed.
    const end = (returned: unknown): void => calls.resume(() => this.end(item, returned, place));
    const onError = (error: unknown): void => {
      calls.threw(item, error);
      end(undefined);
    };
    // One handler serves both kinds of value, because a second `then` would double the cost of every call.
    const onValue = (value: unknown): unknown => lastValueOf(value, calls)?.then(onValue, onError) ?? end(value);
    promise.then(onValue, onError);
  }

  /**
   * Reports an asynchronous call as `done`, and starts further calls.
   *
   * @param place - with `keepsOrder`, the call's entry in `inOrder`, where it waits until the earlier calls have ended
   */
  private end(item: I, returned: unknown, place: OrderedCall<I> | undefined): void {
    const { calls, inOrder } = this;
    if (place) {
      place.returned = returned;
      place.isDone = true;
      while (inOrder.peek()?.isDone) {
        const oldest = inOrder.take();
        calls.done(oldest.item, oldest.returned);
      }
    } else {
      calls.done(item, returned);
    }
    // `done` can run user code. The call counts as running until here, so that the queue does not look idle to that.
    this.running--;
    this.start();
  }
}

/**
 * Subscribes to what a call has returned, if that is an Observable. The promise stays pending if the call is given up
 * (`finished$`).
 */
function lastValueOf(returned: unknown, { finished$ = NEVER }: CallHandlers<unknown>): Promise<unknown> | undefined {
  const returned$ = returnedObservable(returned);
  if (!returned$) return undefined;
  return new Promise((resolve, reject) => {
    // `returned$` may come from another copy of RxJS, whose Observables `concat` can refuse.
    const wrapped$ = new Observable((subscriber) => returned$.subscribe(subscriber));
    // The last value is taken inside `concat`, because `concat` never completes if a teardown throws.
    const last$ = wrapped$.pipe(lastValue(null, undefined));
    // `concat` is here to make this an inner subscription, as in `mergeMap`. If a shutdown cuts short a `solveWith` in
    // `returned$`, an inner subscription gets an error instead of completing, so a partial value is not taken as final.
    concat(last$).pipe(takeUntil(finished$)).subscribe({ next: resolve, error: reject });
  });
}
