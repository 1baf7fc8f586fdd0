import type { OpenSource, SourceSink } from '../../base/types/source.js';

/** A source whose tasks are written to a `WritableStream`. */
export interface WrittenSource<T> {
  /** Can be called once. */
  readonly open: OpenSource<T>;
  readonly writable: WritableStream<T>;
  /**
   * Takes no more tasks: the current write and all later ones reject with `reason`. Does nothing if the writer has
   * already closed or aborted the stream.
   */
  refuse(reason: unknown): void;
}

export interface Writing {
  /** Called before the first write, close or abort reaches the source. */
  begin(): void;
  /** The writer aborted the stream. */
  aborted(reason: unknown): void;
}

/**
 * Takes tasks from a `WritableStream`.
 *
 * **Backpressure**: a write is accepted, and its promise resolves, when there is a credit for it. The stream buffers
 * one more chunk.
 *
 * **Cancellation**: `close()` alone leaves the writer waiting; `refuse` rejects its writes with a reason.
 */
export function fromWritableStream<T>(writing: Writing): WrittenSource<T> {
  let sink: SourceSink<T> | undefined;
  let credits = 0;
  let waiting: { readonly chunk: T; accepted(): void; refused(reason: unknown): void } | undefined;
  let controller: WritableStreamDefaultController | undefined;
  let isEnded = false;
  let refusal: { readonly reason: unknown } | undefined;

  const flush = (): void => {
    if (!waiting || !sink || credits === 0) return;
    const { chunk, accepted } = waiting;
    waiting = undefined;
    credits--;
    sink.next([chunk]);
    accepted();
  };
  const writable = new WritableStream<T>({
    start(own) {
      controller = own;
    },
    write(chunk) {
      writing.begin();
      return new Promise<void>((accepted, refused) => {
        if (refusal) return refused(refusal.reason);
        sink?.handovers?.handed(chunk);
        waiting = { chunk, accepted, refused };
        flush();
      });
    },
    close() {
      writing.begin();
      isEnded = true;
      sink?.end();
    },
    abort(reason) {
      isEnded = true;
      writing.aborted(reason);
    },
  });
  return {
    writable,
    open(opened) {
      sink = opened;
      return {
        dropped: 0,
        request(count) {
          credits += count;
          flush();
        },
        revokeCredits() {
          const unused = credits;
          credits = 0;
          return unused;
        },
        close() {
          sink = undefined;
        },
      };
    },
    refuse(reason) {
      if (isEnded) return;
      isEnded = true;
      refusal = { reason };
      // Errors the stream first. With only a rejected write, the writer would notice the end at its next write.
      controller?.error(reason);
      waiting?.refused(reason);
      waiting = undefined;
    },
  };
}
