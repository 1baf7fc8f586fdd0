// Opens and reads iterators that come from user code, and checks that they follow the protocol.

import { describeType } from './describe.js';
import { isObject } from './is-object.js';
import { hasMethod } from './properties.js';

/**
 * Checks what `next()` of an iterator returned, as `for … of` does.
 *
 * @throws TypeError: it is not an object, so the iterator would never report that it is done
 */
export function stepOf<T>(returned: IteratorResult<T>): IteratorResult<T> {
  if (isObject(returned) || typeof returned === 'function') return returned;
  throw new TypeError(
    `next() of an iterator must return an object { done, value }: it returned ${describeType(returned)}`,
  );
}

/** The step with which an iterator ends. */
export const lastStep = (): IteratorReturnResult<undefined> => ({ done: true, value: undefined });

/** Awaits the next step, and reads it. It rejects if the iterator or a getter of the step throws. */
export async function readStep<T>(iterator: Iterator<T> | AsyncIterator<T>): Promise<IteratorResult<T>> {
  const step = stepOf(await iterator.next());
  return step.done ? lastStep() : { done: false, value: step.value };
}

/**
 * Checks what `[Symbol.iterator]()` or `[Symbol.asyncIterator]()` returned.
 *
 * @throws TypeError: it has no `next` method
 */
export function iteratorFrom<I extends { next(): unknown }>(returned: I): I {
  if (hasMethod(returned, 'next')) return returned;
  throw new TypeError(`an iterable must return an iterator, with a next method: it returned ${describeType(returned)}`);
}

/** Whether `asyncIteratorOf` can read an object. */
export const isAsyncIterable = (source: Partial<AsyncIterable<unknown> & { getReader: unknown }>): boolean =>
  typeof (source[Symbol.asyncIterator] ?? source.getReader) === 'function';

/**
 * Generators are recognized by their methods, because one that was compiled for ES2017 has no `Symbol.toStringTag`.
 * Other async iterables, such as a Node stream or a cursor, have no `throw`.
 */
export const isAsyncGenerator = (value: object): value is AsyncGenerator<unknown> =>
  isAsyncIterable(value) && 'next' in value && 'throw' in value;

/**
 * Opens an async iterable or a `ReadableStream`. A stream has no iterator in WebKit, and elsewhere its iterator cannot
 * cancel it during a pending read, so it is read with a reader.
 */
export function asyncIteratorOf(source: object): AsyncIterator<unknown> {
  if (!('getReader' in source)) return iteratorFrom((source as AsyncIterable<unknown>)[Symbol.asyncIterator]());
  const reader = (source as ReadableStream).getReader();
  return {
    next: () => reader.read() as Promise<IteratorResult<unknown>>,
    return: async () => ({ done: true, value: await reader.cancel() }),
  };
}

/** An iterator whose `return()` ends a pending `next()`. */
export interface InterruptibleIterator<T> extends AsyncIterator<T> {
  readonly returnEndsReads: true;
}

/** Whether `return()` is known to end a pending `next()`. Node marks the iterators of `events.on` and `readline`. */
export const endsReads = (iterator: object): boolean =>
  Reflect.get(iterator, 'returnEndsReads') === true || Symbol.for('nodejs.watermarkData') in iterator;
