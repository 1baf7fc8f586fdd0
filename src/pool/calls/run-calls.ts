import type { Source } from '../../base/contract/source.js';
import type { StreamId } from '../../base/contract/task.js';
import type { KeyRules } from '../../base/contract/task-queue.js';
import type { Dispatcher } from '../../dispatch/dispatcher.js';
import { makeQueue } from '../../dispatch/queue/make-queue.js';
import type { Call, PromiseSink } from '../../results/promise-sink.js';
import type { ReuseWatch } from '../reused-task-warning.js';
import { AbortableCalls } from './abort-calls.js';

/** Id of the feed that holds the `run()` calls that name no solver. It has no scheduler, so it is not a member of the quorum. */
export const RUN_FEED: StreamId = 0;
export const NO_SOURCE: Source = { request: () => undefined, close: () => undefined, dropped: 0 };
/** Number of workers that may be lost while they run the same `run()` call, unless the call says otherwise. */
const CALL_ATTEMPTS = 3;

/** Runs all single tasks of one solver (`run()` calls) as one feed, which is opened by the first call. */
export class RunCalls {
  readonly feed: StreamId;
  readonly solver: string | undefined;
  private count = 0;
  private readonly dispatcher: Dispatcher;
  private readonly sink: PromiseSink;
  private readonly now: () => number;
  private readonly keyRules: KeyRules | undefined;
  private readonly signals: AbortableCalls;
  private readonly reuse: ReuseWatch | undefined;

  constructor(
    dispatcher: Dispatcher,
    sink: PromiseSink,
    now: () => number,
    feed: StreamId,
    solver: string | undefined,
    keyRules: KeyRules | undefined,
    reuse?: ReuseWatch,
  ) {
    this.reuse = reuse;
    this.keyRules = keyRules;
    this.feed = feed;
    this.solver = solver;
    this.dispatcher = dispatcher;
    this.sink = sink;
    this.now = now;
    this.signals = new AbortableCalls((indices, reason) => this.cancel(indices, reason));
  }

  get pending(): number {
    return this.sink.pending;
  }

  /** Index of the next call in the feed. */
  get next(): number {
    return this.count;
  }

  add(value: unknown, call: Call): void {
    if (this.count === 0) this.open();
    const index = this.count++;
    const { signal, timeout, transfer } = call;
    this.sink.expect(index, signal ? this.signals.watch(call, signal, index) : call);
    this.dispatcher.apply({
      type: 'pulled',
      feed: this.feed,
      values: [value],
      marks: call.marks && [call.marks],
      timeout,
      transfer,
      delay: call.delay,
      maxAttempts: call.maxAttempts,
      cancellable: signal !== undefined || call.progress !== undefined,
      at: this.now(),
    });
  }

  private cancel(indices: readonly number[], reason: unknown): void {
    this.reuse?.forget();
    this.dispatcher.apply({ type: 'tasks-cancelled', feed: this.feed, indices, reason, at: this.now() });
  }

  /** Ends the feed: no more calls will come. */
  end(): void {
    this.dispatcher.apply({ type: 'source-ended', feed: this.feed });
  }

  cancelAll(reason: unknown): void {
    this.dispatcher.apply({ type: 'feed-cancelled', feed: this.feed, reason, at: this.now() });
  }

  private open(): void {
    const { reuse } = this;
    this.dispatcher.open(
      {
        id: this.feed,
        solver: this.solver,
        queue: makeQueue({ ranked: false, ordered: false, keyRules: this.keyRules }, this.dispatcher.state),
        onQueued:
          reuse &&
          ((task) => {
            reuse.handed(task.value);
            reuse.queued(task);
          }),
        maxUnsettled: 0,
        resultCapacity: Number.POSITIVE_INFINITY,
        maxAttempts: CALL_ATTEMPTS,
        // Listed, so that they are not inherited from `Object.prototype`.
        resultBytes: undefined,
        slots: undefined,
        ordered: false,
        timeout: undefined,
        rerun: undefined,
        hasTimeouts: true,
      },
      {
        ...this.sink,
        source: NO_SOURCE,
        solver: this.solver,
        payload: undefined,
        marks: undefined,
        progress: ({ index }, value) => {
          try {
            this.sink.report(index, value);
          } catch (error) {
            this.cancel([index], error);
          }
        },
        fatal: () => undefined,
      },
    );
  }
}
