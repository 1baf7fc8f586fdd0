import { isObservableLike } from '../../base/interop/foreign-observable.js';
import { callMaybeAsync } from '../call-maybe-async.js';
import { AsyncIteratorEmitter, IteratorEmitter } from './iterator-emitter.js';
import { ObservableEmitter } from './observable-emitter.js';
import type { EmitterPort, Quota, ResultEmitter } from './result-emitter.js';

/** A value returned by a solver that gives several results. */
export interface MultiResult {
  /** Its description in error messages, such as `a Generator`. */
  readonly what: string;
  /** Whether it is a duplex stream, which is iterable but does not end with its task. */
  readonly isMisfit: boolean;
  open(quota: Quota, port: EmitterPort): ResultEmitter;
  /** Closes it without reading any results. */
  discard(): void;
}

interface IterableLike {
  readonly [Symbol.asyncIterator]?: unknown;
  readonly [Symbol.iterator]?: unknown;
  readonly next?: unknown;
}

/**
 * Detects a value that gives several results: a generator (an iterator that is itself iterable), an async
 * iterable or an Observable. Returns undefined for every other value, including arrays, maps, sets and bytes.
 */
export function detectMultiResult(result: unknown): MultiResult | undefined {
  if (typeof result !== 'object' || result === null || Array.isArray(result) || ArrayBuffer.isView(result))
    return undefined;
  try {
    return classify(result);
  } catch {
    // A getter threw. Cloning the result will report that.
    return undefined;
  }
}

function classify(result: object): MultiResult | undefined {
  const given = result as IterableLike;
  if (typeof given[Symbol.asyncIterator] === 'function')
    return fromAsyncIterable(given as unknown as AsyncIterable<unknown>);
  if (typeof given.next === 'function' && typeof given[Symbol.iterator] === 'function')
    return fromIterable(given as unknown as Iterable<unknown>);
  if (!isObservableLike(result)) return undefined;
  return {
    what: nameOf(result),
    isMisfit: false,
    open: (quota, port) => new ObservableEmitter(result, quota, port),
    discard: () => undefined,
  };
}

/** The class of a value with its article, for error messages. */
function nameOf(given: object): string {
  const name: unknown = classNameOf(given);
  if (typeof name !== 'string' || name === '' || name === 'Object') return 'an iterable object';
  return `${/^[AEIOU]/.test(name) ? 'an' : 'a'} ${name}`;
}

function classNameOf(given: object): unknown {
  // Each generator function has its own prototype, without a named constructor, so the tag comes first.
  const tag = Object.prototype.toString.call(given).slice(8, -1);
  return tag === 'Object' ? given.constructor?.name : tag;
}

/** Its own `next` may mean something else, such as the next sibling. So it is read through its iterator, as by `for … of`. */
const fromIterable = (iterable: Iterable<unknown>): MultiResult => ({
  what: nameOf(iterable),
  isMisfit: false,
  open: (quota, port) => new IteratorEmitter(iterable, quota, port),
  discard() {
    try {
      iterable[Symbol.iterator]().return?.();
    } catch {
      // The task already fails with a more useful error.
    }
  },
});

/** The members by which a Node or web stream is recognized and closed. */
interface Stream {
  readonly write?: unknown;
  readonly pipe?: unknown;
  destroy?(): unknown;
  cancel?(): unknown;
}

const fromAsyncIterable = (
  iterable: AsyncIterable<unknown> & Partial<AsyncIterator<unknown>> & Stream,
): MultiResult => ({
  what: nameOf(iterable),
  // A duplex stream, such as a socket or an image of `sharp`, ends when its writer ends it, not with the task.
  isMisfit: typeof iterable.write === 'function' && typeof iterable.pipe === 'function',
  open: (quota, port) => new AsyncIteratorEmitter(iterable, quota, port),
  discard() {
    // A stream holds its resource even before the first read.
    const close = iterable.destroy ?? iterable.cancel;
    if (typeof close === 'function') {
      callMaybeAsync(
        () => close.call(iterable),
        () => undefined,
        () => undefined,
      );
      return;
    }
    // An iterable that is not an iterator has not begun anything yet.
    if (typeof iterable.next !== 'function') return;
    callMaybeAsync(
      () => iterable[Symbol.asyncIterator]().return?.() as unknown,
      () => undefined,
      () => undefined,
    );
  },
});
