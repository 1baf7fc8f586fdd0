import { Observable, type Operator } from 'rxjs';
import { pullBuffer } from '../../results/pull-buffer.js';
import { fromObservable } from '../../scheduler/adapters/from-observable.js';
import { ResultIterator } from './result-iterator.js';

/**
 * An Observable that later stages of its pipe can pause: `solveWith`, `mapAsync`, a pool that has the pipe as its
 * scheduler, or a loop with `for await`. Ordinary operators may stand between them.
 *
 * ```marbles
 * A full stage pauses the source, across a filter
 *
 * pullFrom   (abcxd)-----(eyf)-----(g|)
 * filter     (abcd)------(ef)------(g|)
 * worker 1   a========b==c======d==e=====f==g==----
 * solveWith  ---------A--B------C--D-----E--F--(G|)
 * ```
 *
 * **Backpressure** It emits nothing while one of those stages is full, so with several subscribers the slowest counts.
 * A plain subscriber never pauses it. It completes only after all values were emitted. An error does not wait, but
 * that of a pool's scheduler comes after the results of the tasks that were accepted.
 *
 * @typeParam T - what is emitted.
 * @example
 * {@includeCode ../../../docs/snippets/guides/iterate-pipe.ts}
 */
export class PausableObservable<T> extends Observable<T> implements AsyncIterable<T> {
  /**
   * Subscribes at the first `next()`, and pauses the pipe while 16 values wait for the loop. Values that came before an
   * error are returned before it. Leaving the loop unsubscribes.
   *
   * It also serves `Readable.from`, `ReadableStream.from` and the `Observable.from` of browsers. What `pipe` returns can
   * be iterated too, but RxJS types it as a plain Observable: in TypeScript, write `pullFrom(piped$)`.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    return iterate(this);
  }

  /** @internal The operators of RxJS make their result with this. */
  override lift<R>(operator?: Operator<T, R>): Observable<R> {
    return Object.setPrototypeOf(super.lift(operator), PausableObservable.prototype);
  }
}

/** Returns an iterator that subscribes to an Observable, and pauses its pipe while the loop is behind. */
const iterate = <T>(values$: Observable<T>): AsyncIterableIterator<T> =>
  new ResultIterator<T>((consumer, _inContext, ended) => {
    const consumed = (count: number): void => {
      if (count > 0) source.request(count);
    };
    const output = pullBuffer(consumer, { consumed }, 1);
    const fail = (error: unknown): void => ended({ error });
    const stage = {
      get outlet() {
        return consumer.outlet;
      },
      holds: true,
      cancel: fail,
    };
    const source = fromObservable(values$, undefined)(
      { next: ([value]) => consumed(output.emit(value)), end: () => ended(undefined), fail },
      { stage },
    );
    source.request(1);
    const close = (): void => {
      source.close();
      ended(undefined);
    };
    return { drain: close, cancel: close, abandon: close };
  });
