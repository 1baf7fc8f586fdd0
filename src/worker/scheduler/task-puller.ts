import { endsReads, readStep, stepOf } from '../../base/interop/iterator-protocol.js';
import type { TimeSlice } from '../../platform/time-slice.js';

/** Receives the tasks that a puller has pulled. */
export interface PulledSink {
  /** Receives tasks in order, never more than there were credits for. It may release the puller. */
  task(value: unknown): void;
  /** Sends the tasks that it has received. */
  flush(): void;
  /** Reports that the iterator has ended or thrown. It is the last call. */
  over(failure: { readonly thrown: unknown } | undefined): void;
}

export interface PullerEnv {
  readonly turn: TimeSlice;
  /** Runs `work` after all frames that have already arrived. */
  later(work: () => void): void;
}

/**
 * Pulls tasks from a synchronous or asynchronous iterator as credits allow. It yields to the event loop every few
 * milliseconds, so that a `close` frame arrives even if the iterator never waits.
 *
 * Guarantees: It calls `next()` once per credit, one call at a time. `release` calls `return()` once, unless
 * the iterator has ended by itself. Nothing is called after that.
 */
export class TaskPuller {
  private readonly iterator: Iterator<unknown> | AsyncIterator<unknown>;
  private readonly isAsync: boolean;
  private readonly sink: PulledSink;
  private readonly env: PullerEnv;
  private phase: 'open' | 'over' | 'released' = 'open';
  private credits = 0;
  /** Whether an asynchronous `next()` is pending. */
  private pending = false;
  /** Set if the release waits for that `next()`. It gets the step, or what was thrown. */
  private afterRead: ((step: IteratorResult<unknown> | undefined, thrown?: unknown) => void) | undefined;
  /** Whether a turn of the event loop is scheduled. Buffered tasks are sent in it. */
  private turnScheduled = false;
  /** Whether pulling is paused until that turn. */
  private paused = false;

  constructor(
    iterator: Iterator<unknown> | AsyncIterator<unknown>,
    isAsync: boolean,
    sink: PulledSink,
    env: PullerEnv,
  ) {
    this.iterator = iterator;
    this.isAsync = isAsync;
    this.sink = sink;
    this.env = env;
  }

  request(count: number): void {
    this.credits += count;
    this.pull();
  }

  /** Stops pulling, sends the task that is being read, and closes the iterator. Then it calls `done`. */
  release(done: (failure: { readonly thrown: unknown } | undefined) => void): void {
    const wasOpen = this.phase === 'open';
    this.phase = 'released';
    if (!wasOpen) return done(undefined);
    const close = (): unknown =>
      this.closeIterator().then(
        () => done(undefined),
        (thrown) => done({ thrown }),
      );
    this.sink.flush();
    if (!this.pending || endsReads(this.iterator)) return void close();
    this.afterRead = (step, thrown) => {
      if (!step || step.done) return done(step ? undefined : { thrown });
      this.sink.task(step.value);
      this.sink.flush();
      close();
    };
  }

  private async closeIterator(): Promise<void> {
    await this.iterator.return?.();
  }

  private pull(): void {
    if (this.pending || !this.canPull) return;
    if (this.isAsync) this.pullAsync();
    else this.pullSync();
  }

  private get canPull(): boolean {
    return this.phase === 'open' && this.credits > 0 && !this.paused;
  }

  private pullSync(): void {
    this.begin();
    while (this.canPull) {
      let done: boolean | undefined;
      let value: unknown;
      try {
        const step = stepOf((this.iterator as Iterator<unknown>).next());
        done = step.done;
        if (!done) value = step.value;
      } catch (thrown) {
        return this.end({ thrown });
      }
      if (done) return this.end(undefined);
      this.take(value);
    }
  }

  private pullAsync(): void {
    if (!this.canPull) return;
    this.begin();
    this.pending = true;
    this.step().then(
      (step) => {
        this.pending = false;
        if (this.phase !== 'open') return this.afterRead?.(step);
        if (step.done) return this.end(undefined);
        this.take(step.value);
        this.pullAsync();
      },
      (thrown) => (this.afterRead ? this.afterRead(undefined, thrown) : this.end({ thrown })),
    );
  }

  // Async, so that an iterator that throws instead of rejecting is treated the same way.
  private async step(): Promise<IteratorResult<unknown>> {
    return readStep(await this.iterator.next());
  }

  private take(value: unknown): void {
    this.sink.task(value);
    this.credits -= 1;
    this.begin();
    if (this.env.turn.count()) this.paused = true;
    if (this.credits === 0) this.sink.flush();
  }

  /** Starts a time slice, and schedules the turn that sends the buffered tasks and continues pulling. */
  private begin(): void {
    if (this.turnScheduled) return;
    this.turnScheduled = true;
    this.env.turn.begin();
    this.env.later(() => {
      this.turnScheduled = false;
      this.paused = false;
      if (this.phase !== 'open') return;
      this.sink.flush();
      this.pull();
    });
  }

  private end(failure: { readonly thrown: unknown } | undefined): void {
    if (this.phase !== 'open') return;
    this.phase = 'over';
    this.sink.flush();
    this.sink.over(failure);
  }
}
