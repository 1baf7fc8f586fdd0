import type { OpenSource } from '../contract/source.js';
import { SourceError } from '../errors/error-classes.js';
import type { InterruptibleIterator } from '../interop/iterator-protocol.js';
import { fromAsyncIterable } from './from-async-iterable.js';
import { readOnce } from './refuse-second-read.js';

// biome-ignore lint/suspicious/noExplicitAny: each event has arguments of its own
type Listener = (...values: any[]) => void;

/** The part of a `Readable` that is used, from `node:stream` or the npm package `readable-stream`. */
export interface NodeReadable<T> extends AsyncIterable<T> {
  readonly destroyed?: boolean;
  readonly readableObjectMode?: boolean;
  readonly _readableState?: { readonly ended: boolean; readonly length?: number; readonly autoDestroy?: boolean };
  readonly readableEnded?: boolean;
  readonly errored?: unknown;
  on(event: string, listener: Listener): unknown;
  removeListener(event: string, listener: Listener): unknown;
  listenerCount(event: string): number;
  pause(): unknown;
  resume(): unknown;
  destroy(): unknown;
}

/**
 * Reads a Node stream as an async iterable. A stream that is destroyed before its end fails, at any moment and with or
 * without an error.
 *
 * **Cancellation**: `close()` destroys the stream. Errors that it emits afterwards are ignored, because many streams
 * answer `destroy()` with one.
 */
export function fromNodeReadable<T>(stream: NodeReadable<T>): OpenSource<T> {
  return fromAsyncIterable({
    [Symbol.asyncIterator]: () => readOnce(stream, () => readableIterator(stream)),
  });
}

const ignoreError = (): void => undefined;

function readableIterator<T>(stream: NodeReadable<T>): InterruptibleIterator<T> {
  // Node's iterator handles errors only after its first next(). Until then, an error would end the process.
  stream.on('error', ignoreError);
  let isLeft = false;
  const reading = { end: (): void => undefined };
  // A stream with a listener for `readable` emits no `data` by itself.
  const hasChunks = stream.readableObjectMode === false && stream.listenerCount('readable') === 0;
  const iterator = hasChunks ? chunksOf(stream, reading) : stream[Symbol.asyncIterator]();
  const removeListeners = (): void => {
    stream.removeListener('error', ignoreError);
    stream.removeListener('close', removeListeners);
  };
  // A destroyed stream may emit an error until it is closed.
  stream.on('close', removeListeners);
  return {
    returnEndsReads: true,
    async next() {
      let isOver = true;
      try {
        const step = await iterator.next();
        if (step.done && endedEarly(stream)) throw new SourceError('the Node stream was destroyed before its end');
        isOver = step.done === true;
        return step;
      } finally {
        if (isOver && !isLeft) removeListeners();
      }
    },
    async return() {
      // The iterator's return() is not enough: it waits for a pending next(), and does nothing before the first one.
      isLeft = true;
      stream.destroy();
      reading.end();
      await iterator.return?.();
      return { done: true, value: undefined };
    },
  };
}

/** Reads a stream of bytes or text by its `data` events, because `read()` joins all chunks that wait in its buffer. */
async function* chunksOf<T>(stream: NodeReadable<T>, reading: { end(): void }): AsyncGenerator<T, void> {
  const chunks: T[] = [];
  let failure: { readonly error: unknown } | undefined = stream.errored ? { error: stream.errored } : undefined;
  let isOver = stream.readableEnded === true || stream.destroyed === true;
  let wake = (): void => undefined;
  const end = (): void => {
    isOver = true;
    wake();
  };
  reading.end = end;
  const listeners = Object.entries({
    data(chunk: T) {
      chunks.push(chunk);
      stream.pause();
      wake();
    },
    error(error: unknown) {
      failure = { error };
      end();
    },
    end,
    close: end,
  });
  for (const [event, listener] of listeners) stream.on(event, listener);
  try {
    while (chunks.length > 0 || !isOver) {
      if (chunks.length > 0) yield chunks.shift() as T;
      else
        await new Promise<void>((resolve) => {
          wake = resolve;
          stream.resume();
        });
    }
    if (failure) throw failure.error;
  } finally {
    for (const [event, listener] of listeners) stream.removeListener(event, listener);
    // As Node's own iterator does.
    if (stream._readableState?.autoDestroy !== false) stream.destroy();
  }
}

// Node itself rejects, but `readable-stream` 3, still common, ends without an error. `ended` means that all data is in
// the buffer, whose length `streamx` does not report.
function endedEarly<T>({ destroyed, _readableState: state }: NodeReadable<T>): boolean {
  return destroyed === true && state !== undefined && !(state.ended && !state.length);
}
