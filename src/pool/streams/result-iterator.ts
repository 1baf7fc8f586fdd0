import { captureContext } from '#platform';
import type { Ticket } from '../../base/contract/pipeline.js';
import { Held, type HoldingIterator } from '../../base/interop/held.js';
import type { InContext, PullingConsumer, ReadableBuffer } from '../../results/result-sink.js';
import type { Ending, FeedHandle } from '../pool-types.js';

/**
 * Starts the stream. `ended` may be called before this returns. Returns undefined if the stream was refused; `ended`
 * has received the reason then.
 */
export type BeginIteration = (
  consumer: PullingConsumer,
  inContext: InContext,
  ended: (ending: Ending) => void,
) => FeedHandle | undefined;

interface PendingNext<R> {
  /** The tickets of the results that the calling loop is at work on. */
  readonly hand: Ticket[];
  resolve(step: IteratorResult<R, undefined>): void;
  reject(error: unknown): void;
}

/**
 * Iterates over the results of a stream, which is started by the first `next()`.
 *
 * Results that came before an error are returned before it. `next()` may be called again before the last call has
 * settled: the calls are answered in order.
 *
 * A loop is done with a result when it asks for the next. `return()` follows a `break` and a throw alike, so it drops
 * the result.
 */
export class ResultIterator<R> implements AsyncIterableIterator<R>, HoldingIterator {
  /** See `endsReads`. */
  readonly returnEndsReads = true;
  private readonly beginStream: BeginIteration;
  private readonly inContext: InContext | undefined;
  private buffer: ReadableBuffer | undefined;
  private handle: FeedHandle | undefined;
  private hasBegun = false;
  /** What `next()` reports after the last buffered result; reported only once. */
  private ending: Ending;
  private isOver = false;
  /** Set once the consumer has left, with the reason. */
  private leaveReason: { readonly reason: unknown } | undefined;
  /** Callbacks to run once the stream is over. */
  private readonly onOver: (() => void)[] = [];
  private readonly pendingNext: PendingNext<R>[] = [];
  /** One for each loop that reads from it. */
  private readonly hands: [Ticket[], ...Ticket[][]] = [[]];
  private hasLoop = false;
  private readonly consumer = {
    attach: (buffer: ReadableBuffer): void => {
      this.buffer = buffer;
    },
    arrived: (): void => this.settlePending(),
  };

  /**
   * `inContext` is the async context in which the stream starts and runs. Default: the context of the first `next()`.
   */
  constructor(begin: BeginIteration, inContext?: InContext) {
    this.beginStream = begin;
    this.inContext = inContext;
  }

  /** Starts the stream unless it was started before. */
  begin(): void {
    if (this.hasBegun) return;
    this.hasBegun = true;
    this.handle = this.beginStream(this.consumer, this.inContext ?? captureContext(), (ending) => this.ended(ending));
    // The consumer may have left while the stream was starting.
    if (this.leaveReason) this.handle?.abandon(this.leaveReason.reason);
  }

  next(): Promise<IteratorResult<R, undefined>> {
    return this.nextFor(this.hands[0]);
  }

  private nextFor(hand: Ticket[]): Promise<IteratorResult<R, undefined>> {
    release(hand, true);
    return new Promise((resolve, reject) => {
      this.pendingNext.push({ hand, resolve, reject });
      if (!this.leaveReason) this.begin();
      this.buffer?.demand?.();
      this.settlePending();
    });
  }

  /** Cancels all unsettled tasks. Resolves once the scheduler is released, or rejects with what it throws then. */
  async return(): Promise<IteratorResult<R, undefined>> {
    let failure: Ending;
    if (this.handle && !this.leaveReason)
      this.handle.onReleaseError = (error) => {
        failure ??= { error };
        return true;
      };
    await this.leave(new DOMException('the consumer left the loop', 'AbortError'));
    if (failure) throw failure.error;
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<R> {
    const isShared = this.hasLoop && this.buffer?.holds;
    this.hasLoop = true;
    if (!isShared) return this;
    // That one loop asks for more says nothing about the result of another.
    const hand: Ticket[] = [];
    this.hands.push(hand);
    const loop = { next: () => this.nextFor(hand), return: () => this.return(), [Symbol.asyncIterator]: () => loop };
    return loop;
  }

  handOverTicket(): Ticket | undefined {
    return this.hands[0].pop();
  }

  /** Ends the iteration and delivers nothing more. Resolves once the scheduler is released. */
  async leave(reason: unknown): Promise<void> {
    this.leaveReason ??= { reason };
    this.ending = undefined;
    if (!this.hasBegun) {
      this.hasBegun = true;
      this.isOver = true;
    }
    this.handle?.abandon(reason);
    this.settlePending();
    if (!this.isOver) await new Promise<void>((resolve) => this.onOver.push(resolve));
  }

  /** Cancels all unsettled tasks. `next()` rejects with the reason after the results that came before. */
  cancel(reason: unknown): void {
    this.handle?.cancel(reason);
  }

  private ended(ending: Ending): void {
    this.isOver = true;
    if (!this.leaveReason) this.ending = ending;
    for (const resolve of this.onOver.splice(0)) resolve();
    this.settlePending();
  }

  /** Answers as many pending calls of `next()` as possible. */
  private settlePending(): void {
    if (this.leaveReason) {
      this.buffer?.clear();
      for (const hand of this.hands) release(hand, false);
    }
    while (this.pendingNext.length > 0 && this.leaveReason)
      this.pendingNext.shift()?.resolve({ done: true, value: undefined });
    while (this.pendingNext.length > 0 && this.buffer && this.buffer.size > 0) {
      const call = this.pendingNext.shift() as PendingNext<R>;
      let value = this.buffer.take();
      if (value instanceof Held) {
        call.hand.push(value.ticket);
        value = value.value;
      }
      call.resolve({ done: false, value: value as R });
    }
    if (!this.isOver) return;
    while (this.pendingNext.length > 0) {
      const { ending } = this;
      const call = this.pendingNext.shift() as PendingNext<R>;
      this.ending = undefined;
      release(call.hand, !ending);
      if (ending) call.reject(ending.error);
      else call.resolve({ done: true, value: undefined });
    }
  }
}

function release(hand: Ticket[], isDone: boolean): void {
  while (hand.length > 0) hand.pop()?.release(isDone);
}
