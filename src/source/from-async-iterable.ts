import type { OpenSource, Source, SourceSink, Stage } from '../contract/source.js';
import { iteratorFrom, readStep } from '../interop/iterator-protocol.js';
import { readFor } from '../interop/pause.js';
import { failedSource } from './failed-source.js';
import { readOnce } from './refuse-second-read.js';
import { reportUnhandled } from './report-unhandled.js';

/**
 * Pulls values from an async iterable, one at a time, while there are credits.
 *
 * **Backpressure**: at most one `next()` is pending, and none without a credit.
 *
 * **Cancellation**: `close()` calls `return()` once, even while a `next()` is pending, unless the iterator has already
 * finished or failed. The result of that `next()` is ignored, even if it is an error, because an aborted read ends with
 * one. An error of `return()` is reported as unhandled.
 */
export function fromAsyncIterable<T>(iterable: AsyncIterable<T>): OpenSource<T> {
  return (sink, { stage } = {}) => {
    try {
      const iterator = iteratorFrom(iterable[Symbol.asyncIterator]());
      return readOnce(iterator, () => new AsyncIteratorSource(iterator, sink, stage));
    } catch (error) {
      return failedSource(sink, error);
    }
  };
}

class AsyncIteratorSource<T> implements Source {
  readonly dropped = 0;
  released: Promise<void> | undefined;
  private readonly iterator: AsyncIterator<T>;
  private readonly sink: SourceSink<T>;
  private readonly stage: Stage | undefined;
  private open = true;
  private pending = false;
  private credits = 0;

  constructor(iterator: AsyncIterator<T>, sink: SourceSink<T>, stage: Stage | undefined) {
    this.stage = stage;
    this.iterator = iterator;
    this.sink = sink;
  }

  request(count: number): void {
    this.credits += count;
    this.pull();
  }

  revokeCredits(): number {
    const unused = this.credits - Number(this.pending);
    this.credits -= unused;
    return unused;
  }

  close(): void {
    if (!this.open) return;
    this.open = false;
    this.released = this.release().catch(reportUnhandled);
  }

  private pull(): void {
    if (!this.open || this.pending || this.credits === 0) return;
    this.pending = true;
    this.step().then(
      (step) => this.onStep(step),
      (error) => this.onError(error),
    );
  }

  // Async, so that an iterator that throws is treated like one that rejects.
  private async step(): Promise<IteratorResult<T>> {
    return readStep(await readFor(this.stage?.outlet, () => this.iterator.next()));
  }

  private async release(): Promise<void> {
    await this.iterator.return?.();
  }

  private onStep(step: IteratorResult<T>): void {
    this.pending = false;
    if (!this.open) return;
    if (step.done) {
      this.open = false;
      this.sink.end();
      return;
    }
    this.credits -= 1;
    this.sink.handovers?.handed(step.value);
    this.sink.next([step.value]);
    this.pull();
  }

  private onError(error: unknown): void {
    if (!this.open) return;
    this.open = false;
    this.sink.fail(error);
  }
}
