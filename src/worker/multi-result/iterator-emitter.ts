import { iteratorFrom, stepOf } from '../../base/interop/iterator-protocol.js';
import { type EmitterPort, type Quota, ResultEmitter } from './result-emitter.js';

/** Longest time in ms that an emitter holds the thread, so that credits and aborts can arrive and results can leave. */
const SLICE_MS = 4;

/** Emits the results of a generator. It calls `next()` only while there is credit. */
export class IteratorEmitter extends ResultEmitter {
  private paused = false;
  private iterator: Iterator<unknown> | undefined;
  private readonly iterable: Iterable<unknown>;

  constructor(iterable: Iterable<unknown>, quota: Quota, port: EmitterPort) {
    super(quota, port);
    this.iterable = iterable;
  }

  start(): void {
    const sliceEnd = this.port.now() + SLICE_MS;
    try {
      this.iterator ??= iteratorFrom(this.iterable[Symbol.iterator]());
      while (!this.over && !this.quota.isSpent) {
        const step = stepOf(this.iterator.next());
        if (step.done) return this.end();
        if (this.quota.take()) this.port.part(step.value);
        if (this.port.now() >= sliceEnd) return this.yieldThread();
      }
    } catch (error) {
      return this.fail(error);
    }
    if (!this.over) this.wait(true);
  }

  allow(until: number): void {
    this.quota.allow(until);
    if (this.over || this.paused) return;
    this.wait(false);
    this.start();
  }

  giveUp(reason: unknown): void {
    this.finish(() => {
      try {
        this.iterator?.return?.();
      } catch (error) {
        // The reason for giving up is more useful than this error.
        this.port.dropped(error);
      }
      this.port.failed(reason);
    });
  }

  private yieldThread(): void {
    this.paused = true;
    this.port.pause(() => {
      this.paused = false;
      if (!this.over) this.start();
    });
  }
}

/** Emits the results of an async iterable. It calls `next()` for one result at a time, and only while there is credit. */
export class AsyncIteratorEmitter extends ResultEmitter {
  /** Whether a `next()` is pending or about to be called. */
  private pulling = false;
  private pending: Promise<unknown> | undefined;
  private sliceEnd = 0;
  private iterator: AsyncIterator<unknown> | undefined;
  private readonly iterable: AsyncIterable<unknown>;

  constructor(iterable: AsyncIterable<unknown>, quota: Quota, port: EmitterPort) {
    super(quota, port);
    this.iterable = iterable;
  }

  start(): void {
    try {
      this.iterator = iteratorFrom(this.iterable[Symbol.asyncIterator]());
    } catch (error) {
      return this.fail(error);
    }
    this.sliceEnd = this.port.now() + SLICE_MS;
    this.pull();
  }

  allow(until: number): void {
    this.quota.allow(until);
    if (!this.pulling) this.pull();
  }

  /** Reports the failure only after the iterable has closed: until then the task keeps its place. */
  giveUp(reason: unknown): void {
    this.finish(() => {
      const failed = (): void => this.port.failed(reason);
      let released: unknown = this.pending;
      try {
        if (this.iterator?.return) released = this.iterator.return();
      } catch (error) {
        // The reason for giving up is more useful than this error.
        this.port.dropped(error);
      }
      if (released === undefined) failed();
      else
        Promise.resolve(released).then(failed, (error) => {
          this.port.dropped(error);
          failed();
        });
    });
  }

  private pull(): void {
    if (this.over) return;
    this.pulling = !this.quota.isSpent;
    this.wait(!this.pulling);
    if (!this.pulling || !this.iterator) return;
    try {
      this.pending = Promise.resolve(this.iterator.next());
    } catch (error) {
      return this.fail(error);
    }
    this.pending.then(
      (step) => this.take(step as IteratorResult<unknown>),
      (error) => this.fail(error),
    );
  }

  private take(returned: IteratorResult<unknown>): void {
    this.pending = undefined;
    if (this.over) return;
    try {
      const step = stepOf(returned);
      if (step.done) return this.end();
      if (this.quota.take()) this.port.part(step.value);
    } catch (error) {
      return this.fail(error);
    }
    if (this.port.now() < this.sliceEnd) return this.pull();
    // Promises that are already settled would never let the event loop receive a frame.
    this.port.pause(() => {
      this.sliceEnd = this.port.now() + SLICE_MS;
      this.pull();
    });
  }
}
