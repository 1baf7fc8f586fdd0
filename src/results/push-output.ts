import { ArrayQueue } from '../base/collections/array-queue.js';
import type { Consumer, InContext, SinkEvents, ValueOutput } from './result-sink.js';

/**
 * Passes each value to the consumer of an Observable. While a later stage has paused the stream, values wait here, and
 * count against `resultCapacity` and `resultBytes`.
 */
export class PushOutput implements ValueOutput {
  /** The events for the sinks before this output: the stream is drained only when no value waits here. */
  readonly events: SinkEvents;
  private readonly consumer: Consumer<unknown>;
  private readonly outer: SinkEvents;
  private readonly waiting = new ArrayQueue<unknown>();
  private isFlushing = false;
  private isOver = false;
  private hasDropped = false;

  constructor(consumer: Consumer<unknown>, inContext: InContext, events: SinkEvents) {
    this.consumer = consumer;
    this.outer = events;
    this.events = {
      consumed: (count) => events.consumed(count),
      waiting: (count) => events.waiting(count),
      fatal: (error) => events.fatal(error),
      failed: (error) => events.failed(error),
      drained: () => {
        this.isOver = true;
        if (this.waiting.size === 0 && !this.isFlushing) events.drained();
      },
    };
    const { outlet } = consumer;
    if (!outlet) return;
    outlet.waiting = this.waiting;
    outlet.onResume = () => this.flush(inContext);
    outlet.onFail = () => {
      // Later stages drop their values when the error arrives. The next run must still have these.
      this.hasDropped ||= consumer.keep !== undefined && this.waiting.size > 0;
      this.flush(inContext);
    };
  }

  get closed(): boolean {
    return this.hasDropped || this.consumer.closed;
  }

  emit(value: unknown): number {
    const { consumer, waiting } = this;
    if (waiting.size > 0 || consumer.outlet?.isPaused) {
      waiting.push(consumer.keep ? consumer.keep(value) : value);
      return 0;
    }
    this.pass(value);
    return 1;
  }

  /** Emits a value for which no room was reserved. It takes room while it waits, or such values would have no bound. */
  emitExtra(value: unknown): void {
    if (this.emit(value) === 0) this.outer.consumed(-1);
  }

  private pass(value: unknown): void {
    this.consumer.next(value);
    this.consumer.outlet?.emitted();
  }

  private flush(inContext: InContext): void {
    const { waiting, consumer } = this;
    if (this.isFlushing || waiting.size === 0) return;
    let taken = 0;
    let isLast = false;
    inContext(() => {
      this.isFlushing = true;
      for (; waiting.size > 0 && !consumer.outlet?.isPaused; taken++) {
        const value = waiting.take();
        if (!this.closed) this.pass(value);
      }
      this.isFlushing = false;
      isLast = this.isOver && waiting.size === 0;
    });
    this.outer.consumed(taken);
    if (isLast) this.outer.drained();
  }
}
