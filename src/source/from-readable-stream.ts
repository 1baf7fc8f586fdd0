import type { ReadableStreamLike } from '../contract/scheduler.js';
import type { OpenSource } from '../contract/source.js';
import { SourceError } from '../errors/error-classes.js';
import type { InterruptibleIterator } from '../interop/iterator-protocol.js';
import { fromAsyncIterable } from './from-async-iterable.js';
import { readOnce } from './refuse-second-read.js';

type Reader<T> = ReturnType<ReadableStreamLike<T>['getReader']>;

/**
 * Reads a web stream with one `read()` per credit. The stream is locked when it is opened and unlocked at its end.
 *
 * **Cancellation**: `close()` calls `cancel()` once, unless the stream has ended or failed.
 */
export function fromReadableStream<T>(stream: ReadableStreamLike<T>): OpenSource<T> {
  return fromAsyncIterable({
    [Symbol.asyncIterator]: () => readOnce(stream, () => readerIterator(readerOf(stream))),
  });
}

function readerOf<T>(stream: ReadableStreamLike<T>): Reader<T> {
  try {
    return stream.getReader();
  } catch (error) {
    throw new SourceError(
      'the ReadableStream cannot be read, probably because it is locked by another reader: pass an unlocked one, or a branch made with tee()',
      { cause: error },
    );
  }
}

async function read<T>(reader: Reader<T>): Promise<IteratorResult<T>> {
  try {
    return (await reader.read()) as IteratorResult<T>;
  } catch (error) {
    reader.releaseLock();
    throw error;
  }
}

function readerIterator<T>(reader: Reader<T>): InterruptibleIterator<T> {
  return {
    returnEndsReads: true,
    async next() {
      const step = await read(reader);
      if (step.done) reader.releaseLock();
      return step;
    },
    async return() {
      try {
        await reader.cancel();
      } catch (error) {
        // A stream that has failed before has nothing to cancel, and repeats its error.
        const hadFailed = await reader.closed?.then(
          () => false,
          () => true,
        );
        if (!hadFailed) throw error;
      } finally {
        reader.releaseLock();
      }
      return { done: true, value: undefined };
    },
  };
}
