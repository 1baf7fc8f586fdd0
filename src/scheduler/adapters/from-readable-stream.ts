import { SourceError } from '../../base/errors/error-classes.js';
import type { InterruptibleIterator } from '../../base/interop/iterator-protocol.js';
import type { ReadableStreamLike } from '../../base/types/scheduler.js';
import type { OpenSource } from '../../base/types/source.js';
import { readOnce } from '../source-lifecycle.js';
import { fromReading, type Reading } from './from-async-iterable.js';

type Reader<T> = ReturnType<ReadableStreamLike<T>['getReader']>;
type Read<T> = ReturnType<Reader<T>['read']>;

/** A reader cannot see the length of the stream's queue, so a drain issues this many reads at once. */
const READS = 4096;
/** A read that is served from the queue settles within this many microtasks. */
const MICROTASKS = 8;

/**
 * Reads a web stream with one `read()` per credit. The stream is locked when it is opened and unlocked at its end.
 *
 * **Cancellation**: `close()` calls `cancel()` once, unless the stream has ended or failed. Its queue is lost then,
 * because a read would start another `pull`. A drain reads the queue and the answer of one more `pull` before it cancels.
 */
export function fromReadableStream<T>(stream: ReadableStreamLike<T>): OpenSource<T> {
  return (sink, options) => {
    const reason = () => options?.stage?.cancellation?.error;
    return fromReading<T>((drop) => readOnce(stream, () => readingOf(readerOf(stream), drop, reason)))(sink, options);
  };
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

function readingOf<T>(reader: Reader<T>, drop: (values: T[]) => void, reason: () => unknown): Reading<T> {
  let last: Read<T> | undefined;
  /** The reads of a drain that `next()` has not taken yet. */
  let ahead: Read<T>[] | undefined;
  let cancelled: Promise<void> | undefined;
  const readMany = (): Read<T>[] =>
    Array.from({ length: READS }, () => {
      const read = reader.read();
      read.catch(ignore);
      return read;
    });
  // Only one `pull` runs at a time. The one moment without a fetch is between its `enqueue` and its end.
  const cancelAtAnswer = (): void => {
    if (cancelled) return;
    ahead?.push(...readMany());
    cancelled = cancel(reader, reason());
    cancelled.catch(ignore);
  };
  const drain = async (): Promise<void> => {
    let isQueueRead = false;
    ahead = readMany();
    for (const read of [last, ...ahead]) read?.then(() => isQueueRead && cancelAtAnswer(), ignore);
    for (let count = 0; count < MICROTASKS; count++) await undefined;
    isQueueRead = true;
  };
  const iterator: InterruptibleIterator<T> = {
    returnEndsReads: true,
    async next() {
      if (ahead?.length === 0 && !cancelled) void drain();
      let isOver = true;
      try {
        last = ahead ? ahead.shift() : reader.read();
        const step = (await last) ?? { done: true };
        isOver = step.done;
        if (isOver && ahead) await cancelled;
        return step as IteratorResult<T>;
      } finally {
        if (isOver && !cancelled) reader.releaseLock();
      }
    },
    async return() {
      cancelled ??= cancel(reader, reason());
      cancelled.catch(ignore);
      const rest = await Promise.allSettled(ahead ?? []);
      drop(rest.flatMap((read) => (read.status === 'fulfilled' && !read.value.done ? [read.value.value as T] : [])));
      await cancelled;
      return { done: true, value: undefined };
    },
  };
  return { iterator, drain };
}

const ignore = (): void => undefined;

async function cancel<T>(reader: Reader<T>, reason: unknown): Promise<void> {
  try {
    await reader.cancel(reason);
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
}
