import { ArrayQueue } from '../base/collections/array-queue.js';
import { isThenable } from '../base/interop/is-thenable.js';
import type { TimeSlicer } from '../platform/platform-types.js';

export interface Calls<I> {
  /** Calls the user's function. May throw, or return a promise. */
  call(item: I): unknown;
  threw(item: I, error: unknown): void;
  /** Called after each call, even one that threw. */
  done(item: I, returned: unknown): void;
  /** Runs the continuation of an asynchronous call. */
  resume(work: () => void): void;
}

/** A call that is not reported as `done` before the earlier ones are. */
interface Turn<I> {
  readonly item: I;
  returned: unknown;
  isDone: boolean;
}

/**
 * Calls a function for each item, in order and with limited concurrency. Unlike `mergeMap`, it allocates nothing for a
 * call that returns synchronously.
 */
export class CallQueue<I> {
  concurrency: number;
  /** Whether calls are `done` in the order in which they began. */
  keepsOrder: boolean;
  private readonly calls: Calls<I>;
  private readonly backlog = new ArrayQueue<I>();
  private readonly turns = new ArrayQueue<Turn<I>>();
  private readonly shouldYield: (() => boolean) | undefined;
  private running = 0;
  private isWorking = false;

  constructor(calls: Calls<I>, concurrency: number = Infinity, keepsOrder = false, slicer?: TimeSlicer) {
    this.calls = calls;
    this.concurrency = concurrency;
    this.keepsOrder = keepsOrder;
    this.shouldYield = slicer?.yieldPoint(() => calls.resume(() => this.work()));
  }

  get isIdle(): boolean {
    return this.running + this.backlog.size === 0 && !this.isWorking;
  }

  push(item: I): void {
    this.backlog.push(item);
  }

  /** Starts calls up to the concurrency limit. An item that is pushed during a call waits until that call returns. */
  work(): void {
    while (!this.isWorking && this.running < this.concurrency && this.backlog.size > 0 && !this.shouldYield?.()) {
      this.isWorking = true;
      try {
        this.begin(this.backlog.take());
      } finally {
        this.isWorking = false;
      }
    }
  }

  private begin(item: I): void {
    const { calls } = this;
    let returned: unknown;
    let promise: Promise<unknown> | undefined;
    try {
      returned = calls.call(item);
      if (isThenable(returned)) promise = Promise.resolve(returned);
    } catch (error) {
      calls.threw(item, error);
    }
    if (promise) this.await(item, promise);
    else if (this.turns.size > 0) this.turns.push({ item, returned, isDone: true });
    else calls.done(item, returned);
  }

  private await(item: I, promise: Promise<unknown>): void {
    const { calls, turns } = this;
    const turn: Turn<I> | undefined = this.keepsOrder ? { item, returned: undefined, isDone: false } : undefined;
    if (turn) turns.push(turn);
    this.running++;
    const end = (returned: unknown): void =>
      calls.resume(() => {
        if (turn) {
          turn.returned = returned;
          turn.isDone = true;
          for (let next = turns.peek(); next?.isDone; next = turns.peek()) calls.done(turns.take().item, next.returned);
        } else calls.done(item, returned);
        this.running--;
        this.work();
      });
    promise.then(end, (error) => {
      calls.threw(item, error);
      end(undefined);
    });
  }
}
