import { ArrayQueue } from '../collections/array-queue.js';
import type { Overflow, SourceSink } from '../contract/source.js';
import { OverflowError } from '../errors/error-classes.js';

const DEFAULT_LIMIT = 65_536;

type Ending = { readonly kind: 'end' } | { readonly kind: 'fail'; readonly error: unknown };

/** The push source whose values are buffered. */
export interface Pusher {
  readonly overflow: Overflow | undefined;
  /** Advice for the message of an overflow error. */
  readonly advice: string;
  /** Stops the source. Called when the buffer accepts no more values, possibly several times. */
  stop(): void;
}

/**
 * Passes on one pushed value per credit, and holds back the others under the overflow policy.
 *
 * An end or an error is passed on after all values that came before it.
 */
export class OverflowBuffer<T> {
  dropped = 0;
  private readonly sink: SourceSink<T>;
  private readonly pusher: Pusher;
  private readonly limit: number;
  private readonly waiting = new ArrayQueue<T>();
  private credits = 0;
  private delivering = false;
  private ending: Ending | undefined;
  private closed = false;

  constructor(sink: SourceSink<T>, pusher: Pusher) {
    this.sink = sink;
    this.pusher = pusher;
    const { strategy = 'error', limit = DEFAULT_LIMIT } = pusher.overflow ?? {};
    this.limit = strategy === 'buffer' ? Infinity : limit;
  }

  /** Number of credits without a value; negative if values wait for credits. */
  get missing(): number {
    return this.credits - this.waiting.size;
  }

  request(count: number): void {
    if (this.closed) return;
    this.credits += count;
    this.flush();
  }

  push(value: T): void {
    if (this.ending !== undefined || this.closed) return;
    // While an array is being delivered, values wait although there are credits for them. They do not count against the
    // limit.
    if (this.waiting.size - this.credits >= this.limit) {
      this.overflow(value);
      return;
    }
    this.sink.handovers?.handed(value);
    this.waiting.push(value);
    this.flush();
  }

  end(): void {
    this.endWith({ kind: 'end' });
  }

  fail(error: unknown): void {
    this.endWith({ kind: 'fail', error });
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.waiting.clear();
    this.pusher.stop();
  }

  private endWith(ending: Ending): void {
    this.ending ??= ending;
    this.flush();
  }

  private overflow(value: T): void {
    if (this.pusher.overflow === undefined || this.pusher.overflow.strategy === 'error') {
      this.ending = { kind: 'fail', error: this.overflowError() };
      this.pusher.stop();
      this.flush();
      return;
    }
    this.dropped += 1;
    if (this.pusher.overflow.strategy === 'drop-newest' || this.waiting.size === 0) return;
    this.sink.handovers?.forget();
    this.waiting.take();
    this.waiting.push(value);
  }

  private overflowError(): OverflowError {
    const tasks = `${this.limit.toLocaleString('en-US')} tasks`;
    return new OverflowError(
      this.limit,
      `the scheduler is ahead by ${tasks} (overflow.limit): raise it, choose another overflow.strategy, or ${this.pusher.advice}`,
    );
  }

  private flush(): void {
    if (this.delivering) return;
    this.delivering = true;
    while (this.credits > 0 && this.waiting.size > 0) {
      const tasks = this.waiting.takeUpTo(this.credits);
      this.credits -= tasks.length;
      this.sink.next(tasks);
    }
    this.delivering = false;
    if (this.ending !== undefined && this.waiting.size === 0) this.deliverEnding(this.ending);
  }

  private deliverEnding(ending: Ending): void {
    if (this.closed) return;
    this.closed = true;
    if (ending.kind === 'end') this.sink.end();
    else this.sink.fail(ending.error);
  }
}
