// The iterator with which a `for await` loop reads a stage.

import { BehaviorSubject, EMPTY, filter, firstValueFrom, type Observable, Subscription } from 'rxjs';
import { SERVER } from '#server';
import { isTicketed } from '../backpressure/acknowledgement/tickets.js';
import { isAtRisk, NO_SAVE, refusal } from '../backpressure/acknowledgement/unsafe-pipe.js';
import type { PipeControl } from '../backpressure/types.js';
import { readsOverflow } from '../backpressure/upstream.js';
import type { ShouldYield, YieldPoints } from '../base/platform/time-slicer.js';
import type { StopRequest } from '../base/protocol/frames.js';
import type { PullingConsumer, ReadableBuffer } from '../results/sink.js';
import { leaveLoop } from '../scheduler/leaving-loop.js';
import type { Ending } from '../utils/ending.js';
import { lastStep } from '../utils/iterators.js';

/** A loop throws such an error only once its Observable has completed: see `streams/cut-short.ts`. */
export const errorDelays: WeakMap<object, Observable<unknown>> = /* @__PURE__ */ new WeakMap();

/**
 * Iterates over the result buffer of a stream, which the first `next()` starts. Results that came before an error are
 * returned before it, and concurrent calls of `next()` are answered in order.
 */
export class ResultIterator<R> implements AsyncIterableIterator<R> {
  /** Tells a stage that reads this iterator that `return()` ends a pending `next()`; see `endsReads`. */
  readonly returnEndsReads = true;
  /** With this, a scheduler thread queries and ends the pipe that it reads. */
  readonly pipeControl: PipeControl = this;
  private readonly open: OpenStream;
  /** Tells whether the pool's time slice is over. If so, `answerReads` is called again in a later one. */
  private shouldYield: ShouldYield | undefined;
  private readonly phase$ = new BehaviorSubject<'unstarted' | 'open' | 'ended'>('unstarted');
  private stream: Cancellable | undefined;
  private buffer: ReadableBuffer | undefined;
  /** What `next()` reports, once, after the last result. */
  private ending: Ending;
  /** Set once the consumer has left the loop, through `return` or `throw`. */
  private left: { readonly reason: unknown } | undefined;
  /** The calls of `next()` that have not been answered, oldest first. */
  private readonly reads: PendingRead<R>[] = [];
  /** Closes when a read is answered with the end, or when the consumer has left and the stream has then ended. */
  private readonly iteration = new Subscription();

  constructor(open: OpenStream) {
    this.open = open;
  }

  /** Starts the stream, unless it was started before. */
  private begin(): void {
    if (this.phase$.value !== 'unstarted') return;
    this.phase$.next('open');
    const attach = (buffer: ReadableBuffer): void => {
      this.buffer = buffer;
    };
    const ended = (ending: Ending): void => {
      this.ending = ending;
      this.phase$.next('ended');
      this.answerReads();
    };
    this.stream = this.open({ attach, arrived: () => this.answerReads() }, ended, this.iteration);
    this.shouldYield = this.stream?.output?.yieldPoint(() => this.answerReads());
    // The consumer may have left while the stream was starting.
    if (this.left) this.stream?.abandon(this.left.reason);
  }

  next(): Promise<IteratorResult<R, undefined>> {
    return new Promise((resolve, reject) => {
      this.reads.push({ resolve, reject });
      if (!this.stream) this.begin();
      this.buffer?.demand?.();
      this.answerReads();
    });
  }

  /**
   * Cancels all unsettled tasks. Resolves once the scheduler is released, or rejects with what its cleanup throws.
   *
   * @param reason - `ReadableStream.from` passes the reason for which its stream was cancelled.
   */
  async return(
    reason: unknown = new DOMException('the consumer left the loop', 'AbortError'),
  ): Promise<IteratorResult<R, undefined>> {
    this.left ??= { reason };
    if (this.phase$.value === 'unstarted') this.phase$.next('ended');
    // `leaveLoop` collects the cleanup of all schedulers that abandoning the stream closes, so that it can be awaited.
    const released = leaveLoop(() => this.stream?.abandon(reason));
    this.answerReads();
    await Promise.all([released, firstValueFrom(this.phase$.pipe(filter((phase) => phase === 'ended')))]);
    this.iteration.unsubscribe();
    return lastStep();
  }

  /** Like `return`, and then rejects with `error`, as a generator does that does not catch it. */
  async throw(error: unknown): Promise<never> {
    await this.return(error);
    throw error;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<R> {
    return this;
  }

  get hasOverflow(): boolean {
    return readsOverflow(this.stream?.input);
  }

  get hasUnreadInput(): boolean {
    return this.stream?.input?.hasUnreadInput ?? true;
  }

  stopInput(request: StopRequest): void {
    if (this.stream) this.stream.input?.stopInput(request);
    else void this.return();
  }

  /** Answers pending calls of `next()`: with results while there are any, and then with the end of the stream. */
  private answerReads(): void {
    const { reads, buffer } = this;
    // A consumer that has left gets no more results and no error.
    if (this.left) {
      this.ending = undefined;
      buffer?.clear();
    }
    while (reads.length > 0 && buffer && buffer.size > 0) {
      // `true` tells the time slicer that this consumer is asynchronous.
      if (this.shouldYield?.(true)) return;
      const read = reads.shift() as PendingRead<R>;
      const result = buffer.take();
      if (!SERVER || !isTicketed(result)) {
        read.resolve({ done: false, value: result as R });
        continue;
      }
      // The loop reads a pool with a journal or a queue directly, so no `saveWith` lies in between.
      const { value, ticket } = result;
      const needsSave = value !== undefined && isAtRisk(ticket);
      ticket.release(!needsSave);
      // The stream is left in a microtask, because it may be delivering this very result.
      read.resolve(
        needsSave ? Promise.resolve().then(() => this.throw(refusal(NO_SAVE))) : { done: false, value: value as R },
      );
    }
    while (reads.length > 0 && (this.left || this.phase$.value === 'ended')) {
      const read = reads.shift() as PendingRead<R>;
      // As with a generator, only one read rejects with the error, and later ones are `done`.
      const { ending } = this;
      this.ending = undefined;
      this.iteration.unsubscribe();
      if (!ending) read.resolve(lastStep());
      else (errorDelays.get(ending.error as object) ?? EMPTY).subscribe({ complete: () => read.reject(ending.error) });
    }
  }
}

type Cancellable = { abandon(reason: unknown): void; input?: PipeControl | undefined; output?: YieldPoints };

/** Starts a stream, and may call `ended` before it returns. Returns undefined if the pool has rejected the stream. */
type OpenStream = (
  consumer: PullingConsumer,
  ended: (ending: Ending) => void,
  iteration: Subscription,
) => Cancellable | undefined;

interface PendingRead<R> {
  resolve(step: IteratorResult<R, undefined> | Promise<never>): void;
  reject(error: unknown): void;
}
