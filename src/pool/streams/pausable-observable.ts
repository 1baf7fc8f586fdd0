import { Observable, type Operator, type Subscriber, type TeardownLogic } from 'rxjs';
import { dropHeld } from '../../base/interop/held.js';
import { type Origin, originOf, recordBranch, setOrigin } from '../../pipeline/subscriber-chain.js';
import { fromObservable } from '../../scheduler/adapters/from-observable.js';
import { ResultIterator } from './result-iterator.js';

/**
 * An Observable with backpressure. Downstream stages can pause it: `solveWith`, `mapAsync`, a pool that uses the
 * pipeline as its scheduler (task source), or a `for await` loop. Ordinary RxJS operators may come between them.
 *
 * ```marbles
 * A full stage pauses the source, across a filter
 *
 * pullFrom   (ab)--c--(xd)--e--(yf)--g--|
 * filter     (ab)--c--d-----e--f-----g--|
 * worker 1   a=====b==c=====d==e=====f==g==----
 * solveWith  ------A--B-----C--D-----E--F--(G|)
 * ```
 *
 * **Backpressure** It emits nothing while the next stage has no capacity. With several subscribers, across a Subject,
 * or before `concatMap` and `mergeMap`, it pauses only for a large backlog, and each pause has a timeout, so that it
 * cannot deadlock. A plain subscriber never pauses it. Completion and errors follow the results that it holds.
 *
 * @typeParam T - the emitted type.
 * @example
 * {@includeCode ../../../docs/snippets/guides/iterate-pipe.ts}
 */
export class PausableObservable<T> extends Observable<T> implements AsyncIterable<T> {
  /** @internal */
  constructor(subscribe: (subscriber: Subscriber<T>) => TeardownLogic) {
    const origin: Origin = { connections: new Set(), branches: new Set() };
    super((subscriber) => {
      setOrigin(subscriber, origin);
      return subscribe(subscriber);
    });
    setOrigin(this, origin);
  }

  /**
   * Subscribes at the first `next()`, and requests one value for each call. Values that came before an
   * error are returned before it. Leaving the loop unsubscribes.
   *
   * **Graceful shutdown** If `close()` or a signal cuts the input of a pool short, the loop receives all finished results
   * and then throws `PoolClosedError`, unless the option `onInterrupted` handles it.
   *
   * **Acknowledgement** A journal or a queue counts a result as consumed when the next one is requested. So the current
   * result is delivered again after a `break`, and one that a stream has buffered is not.
   *
   * It also serves `Readable.from`, `ReadableStream.from` and the `Observable.from` of browsers. What `pipe` returns can
   * be iterated too, but RxJS types it as a plain Observable: in TypeScript, write `pullFrom(piped$)`.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    return iterate(this);
  }

  /** @internal The operators of RxJS make their result with this. */
  override lift<R>(operator?: Operator<T, R>): Observable<R> {
    const origin = originOf(this);
    const recording: Operator<T, R> | undefined = operator && {
      call(subscriber, source$) {
        const teardown = operator.call(subscriber, source$);
        recordBranch(origin, subscriber);
        return teardown;
      },
    };
    const lifted$ = Object.setPrototypeOf(super.lift(recording), PausableObservable.prototype);
    setOrigin(lifted$, origin);
    return lifted$;
  }
}

/** Returns an iterator that subscribes to an Observable, and pauses upstream while the consumer is busy. */
const iterate = <T>(values$: Observable<T>): AsyncIterableIterator<T> =>
  new ResultIterator<T>((consumer, ended) => {
    const requested: unknown[] = [];
    const fail = (error: unknown): void => ended({ error });
    const next = (values: T[]): void => {
      requested.push(...values);
      consumer.arrived();
    };
    let interruption: { error: Error } | undefined;
    const interrupted = (error: Error): void => {
      interruption ??= { error };
    };
    const source = fromObservable(values$, undefined)(
      { next, end: () => ended(interruption), fail },
      { stage: { holds: true, cancel: fail, interrupted } },
    );
    consumer.attach({
      get size() {
        return requested.length;
      },
      take: () => requested.shift(),
      demand: () => source.request(1),
      clear: () => requested.splice(0).forEach(dropHeld),
    });
    const close = (): void => {
      source.close();
      ended(undefined);
    };
    return { abandon: close };
  });
