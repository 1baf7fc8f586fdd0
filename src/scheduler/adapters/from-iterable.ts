import type { EventLoop, OpenSource } from '../../base/contract/source.js';
import { iteratorFrom } from '../../base/interop/iterator-protocol.js';
import { eventLoop } from '../../platform/event-loop.js';
import { failedSource } from '../failed-source.js';
import { IteratorSource } from '../iterator-source.js';
import { readOnce } from '../refuse-second-read.js';

/**
 * Pulls exactly as many values from an iterable as there are credits.
 *
 * **Backpressure**: `next()` is called synchronously, once per credit, and values are delivered in arrays. A slow
 * iterator delivers what it has after about 4 ms and continues in a later macrotask.
 *
 * **Cancellation**: `close()` calls `return()` once, unless the iterator has already finished or thrown. An error of
 * `return()` goes to the stage, because the sink must not be called any more.
 */
export function fromIterable<T>(iterable: Iterable<T>, env: EventLoop = eventLoop): OpenSource<T> {
  return (sink, { stage } = {}) => {
    try {
      const iterator = iteratorFrom(iterable[Symbol.iterator]());
      // No other code can have this iterator, so it need not be remembered.
      if (isOwn(iterator, iterable)) return new IteratorSource(iterator, sink, env, stage, true);
      return readOnce(iterator, () => new IteratorSource(iterator, sink, env, stage));
    } catch (error) {
      return failedSource(sink, error);
    }
  };
}

/**
 * Whether this is a new built-in iterator of an array, set or map, which has no side effects. An iterator that was
 * itself given as the scheduler may be in use elsewhere.
 */
function isOwn(iterator: Iterator<unknown>, iterable: Iterable<unknown>): boolean {
  return (
    (iterator as unknown) !== iterable &&
    /^(Array|Set|Map) Iterator$/.test(String(Reflect.get(iterator, Symbol.toStringTag)))
  );
}
