// A scheduler in a dedicated thread, as the main thread sees it. `fromProcess` uses the same source.
//
// The scheduler is the only task of an ordinary worker: its tasks are streamed results, and a request is credit.
// Its data is `workerData`, and `base/protocol/result-policy.ts` holds the few differences from a solver.
//
//   starting ── the scheduler has started ──► ready ── its end, close() or drain() ──► leaving ── thread ends ──► stopped
//
// The source is _open_ while it is `starting` or `ready`, and can be closed in either phase. It is `lost` if its thread
// ends while it is open, or crashes during a drain. A scheduler that is released still sends the tasks that it has
// already read. After `close()` they are dropped; after `drain()` they are delivered as they are requested.

import type { SchedulerLike, Subscription } from 'rxjs';
import type { UpstreamHandle } from '../backpressure/types.js';
import { slicerOf } from '../base/platform/clocks.js';
import { decodeError } from '../base/protocol/errors.js';
import type { EncodedError, PartsRun, SchedulerNote, SerializerSample, UpFrame } from '../base/protocol/frames.js';
import { canRead } from '../base/protocol/serializer-checks.js';
import { decodeWith } from '../base/serialization/serializer.js';
import { OptionError, SourceError, withFramesOfCause } from '../errors.js';
import type { MemberState } from '../quorum/quorum.js';
import { ArrayQueue } from '../utils/collections.js';
import { type Link, type Loss, type OpenLink, warnOfStuckScheduler } from '../workers/link.js';
import { reportReleaseError } from './source-lifecycle.js';
import type { Source, SourceSink, SourceStartOptions } from './types.js';

export type Isolation = 'thread' | 'process';

/** The lease of the worker's only task. */
const LEASE = 0;
/** A task's credit follows in a frame of its own. Here, 0 would mean that it may have only one result. */
const NO_CREDIT_YET = -1;

/**
 * Adapts the worker of a scheduler to a source. The sink is notified when the scheduler has ended or its thread is
 * lost. The thread itself may end later, which `watch` reports.
 */
export class ThreadSource<T> implements Source {
  readonly hasThread = true;
  readonly meetsDemand = true;
  dropped = 0;
  /** Set once the thread has said that its scheduler is an Observable. */
  upstream: (UpstreamHandle & { hasUnreadInput: boolean; hasOverflow: boolean }) | undefined;
  /** The tasks that have arrived without a request. An Observable sends ahead. */
  private readonly backlog = new ArrayQueue<T>();
  /** The number of tasks that were requested in all, which is the credit of the worker. */
  private requested = 0;
  /** The number of those that were not delivered yet. */
  private outstanding = 0;
  /** About how much the worker may send until the next request. */
  private bytes = Infinity;
  /** Whether the worker has been sent its task, which calls the scheduler function. */
  private hasTask = false;
  /** Set once the worker has begun to release the scheduler. */
  private releasing: 'is-released' | 'is-aborted' | undefined;
  /** Set once the task has ended, with the scheduler's error. The worker then stops. */
  private outcome: { readonly error: EncodedError | undefined } | undefined;
  /** What `upstream` is told once the scheduler has ended. */
  private hasUnreadInput = false;
  /**
   * What the sink is told after the backlog: `nothing` once it has been told, or has closed this source. Tasks that
   * arrive once it is set are dropped.
   */
  private ending: { readonly error: unknown } | 'end' | 'nothing' | undefined;
  private hasYielded = false;
  private isDelivering = false;
  private phase: 'starting' | 'ready' | 'leaving' | 'stopped' | 'lost' = 'starting';
  private stopTimer: Subscription | undefined;
  private reported: MemberState = 'starting';
  private report: ((state: MemberState) => void) | undefined;
  private readonly sink: SourceSink<T>;
  private readonly isolation: Isolation;
  private readonly link: Link;
  private readonly options: SourceStartOptions & { readonly clock: SchedulerLike };

  constructor(sink: SourceSink<T>, isolation: Isolation, open: OpenLink, options: ThreadSource<T>['options']) {
    this.options = options;
    this.sink = sink;
    this.isolation = isolation;
    const frame = (sent: UpFrame): void => this.receive(sent);
    this.link = open(
      0,
      { frame, lost: (loss) => this.gone(loss), exited: () => this.gone() },
      0,
      slicerOf(options.clock),
    );
  }

  request(count: number, bytes: number = Infinity): void {
    this.bytes = bytes;
    this.requested += count;
    this.outstanding += count;
    if (this.isOpen && this.hasTask) this.grant(this.requested);
    this.deliver();
  }

  /** Releases the scheduler, but goes on delivering the tasks that it has already read. */
  drain(): boolean {
    this.release();
    return this.ending !== 'nothing';
  }

  close(): void {
    this.ending = 'nothing';
    this.drop(this.backlog.takeUpTo(Infinity));
    this.release();
  }

  isExhausted(): boolean {
    return this.upstream?.hasUnreadInput === false;
  }

  watch(report: (state: MemberState) => void): void {
    this.report = report;
    this.reported = this.state;
    report(this.reported);
  }

  private get isOpen(): boolean {
    return this.phase === 'starting' || this.phase === 'ready';
  }

  private get state(): MemberState {
    if (this.phase === 'ready') return this.outstanding > 0 ? 'busy' : 'idle';
    return this.phase === 'leaving' ? 'stopping' : this.phase;
  }

  private grant(until: number, bytes = this.bytes): void {
    this.link.send({ type: 'credit', lease: LEASE, until, bytes });
  }

  private release(): void {
    if (!this.isOpen) return;
    if (this.hasTask) {
      this.link.send({ type: 'drain' });
      this.grant(Infinity, Infinity);
    } else {
      // There is no scheduler to release yet. On a server, the thread may load its file for `stopTimeout` more.
      this.link.terminate(this.options.stopTimeout);
    }
    this.leave();
  }

  /** Gives the thread `stopTimeout` to end. */
  private leave(): void {
    const { clock, stopTimeout } = this.options;
    this.phase = 'leaving';
    this.stopTimer = clock.schedule(() => {
      if (this.hasTask && !this.outcome) warnOfStuckScheduler(`ended its ${this.isolation}`, stopTimeout, 'data');
      this.link.terminate();
    }, stopTimeout);
    this.reportChange();
  }

  private fail(error: unknown): void {
    this.ending ??= { error };
    this.release();
  }

  private receive(frame: UpFrame): void {
    if (frame.type === 'ready') this.begin(frame.sample ?? undefined);
    else if (frame.type === 'parts') this.accept(frame.runs);
    else if (frame.type === 'progress') this.hear(frame.value as SchedulerNote);
    else if (frame.type === 'outcomes') this.settle(frame.failed && (frame.values[0] as EncodedError));
    else if (frame.type === 'stopped') this.ended(frame.error);
    this.deliver();
  }

  /** Starts the task. The worker stops once that has ended. */
  private begin(sample: SerializerSample): void {
    const { serializer } = this.options;
    if (!canRead(serializer, sample, 'worker')) {
      const expected = 'serializer must be the same in the pool and in exposeScheduler(tasks, { serializer })';
      this.fail(new OptionError('serializer', serializer, expected));
    }
    if (!this.isOpen) return;
    this.hasTask = true;
    this.link.send({
      type: 'tasks',
      first: LEASE,
      ids: 0,
      values: [undefined],
      attempts: undefined,
      timed: false,
      credit: NO_CREDIT_YET,
    });
    this.grant(this.requested);
    this.link.send({ type: 'stop', abort: undefined });
  }

  /** If a task cannot be decoded, the source fails after those before it, and the later ones are dropped. */
  private accept(runs: readonly PartsRun[]): void {
    const late: T[] = [];
    this.hasYielded = true;
    // The results of one task are consecutive, so they form one run.
    for (const data of runs[0]?.[2] ?? []) {
      try {
        (this.ending ? late : this.backlog).push(decodeWith(this.options.serializer, data) as T);
      } catch (error) {
        this.fail(error);
      }
    }
    this.drop(late);
  }

  private hear(note: SchedulerNote): void {
    if (note === 'has-overflow' && this.upstream) this.upstream.hasOverflow = true;
    if (note === 'has-unread-input') this.hasUnreadInput = true;
    if (note === 'is-released' || note === 'is-aborted') this.releasing = note;
    if (this.phase !== 'starting') return;
    this.phase = 'ready';
    if (note !== 'is-pipe') return;
    // A graceful shutdown has to end an Observable at the start of its pipe, inside the thread.
    this.upstream = {
      hasOverflow: false,
      isLossy: false,
      queueLimit: undefined,
      hasUnreadInput: true,
      stopInput: ({ early: { description, cancels }, timeout }) => {
        // The thread gets only these plain fields, not the request's error or callback.
        const early = { by: 'later pool', description, cancels } as const;
        if (this.isOpen) this.link.send({ type: 'drain', request: { early, timeout } });
      },
      // The caller uses this to drain tasks that are still buffered when the pipe ends. Here the sink is notified.
      onEnd() {},
    };
  }

  private settle(error: EncodedError | undefined): void {
    if (error && this.releasing === 'is-released') reportReleaseError(this.options.stage, decodeError(error));
    this.outcome = { error: this.releasing ? undefined : error };
  }

  /** Handles the end of the scheduler. `emptyError` counts only if it has ended by itself, and without a task. */
  private ended(emptyError?: EncodedError): void {
    const error = this.outcome?.error ?? (this.isOpen && !this.hasYielded ? emptyError : undefined);
    this.ending ??= error ? { error: decodeError(error) } : 'end';
    if (!this.isOpen) return;
    if (this.upstream) this.upstream.hasUnreadInput = this.hasUnreadInput;
    this.leave();
  }

  /** Called when the thread has ended. A `loss` before the scheduler's end may have taken tasks with it. */
  private gone(loss?: Loss): void {
    const isLost = loss && !this.outcome && !this.ending;
    // A runtime reports a rejection only after the turn in which a synchronous scheduler may have sent all its tasks.
    const hasThrownLate = loss?.cause !== undefined && this.outcome && !this.outcome.error && !this.releasing;
    if (!isLost) this.ended();
    if (isLost || hasThrownLate) {
      const error = withFramesOfCause(
        new SourceError(`the scheduler ${this.isolation} ${loss.reason}`, { cause: loss.cause }),
      );
      if (this.ending === 'nothing') reportReleaseError(this.options.stage, error);
      else if (isLost || this.ending === 'end') this.ending = { error };
    }
    this.stopTimer?.unsubscribe();
    this.phase = isLost ? 'lost' : 'stopped';
    this.deliver();
  }

  /** Delivers as much of the backlog as was requested, and after its last task the end or failure. */
  private deliver(): void {
    // The sink may request more while it takes tasks. The loop then delivers those next.
    if (this.isDelivering) return;
    this.isDelivering = true;
    while (this.outstanding > 0 && this.backlog.size > 0) {
      const tasks = this.backlog.takeUpTo(this.outstanding);
      this.outstanding -= tasks.length;
      this.sink.next(tasks);
    }
    this.isDelivering = false;
    const { ending } = this;
    if (ending && ending !== 'nothing' && this.backlog.size === 0) {
      this.ending = 'nothing';
      if (ending === 'end') this.sink.end();
      else this.sink.fail(ending.error);
    }
    this.reportChange();
  }

  private drop(tasks: T[]): void {
    this.dropped += tasks.length;
    if (tasks.length > 0) this.options.stage?.drop?.(tasks);
  }

  private reportChange(): void {
    const { state } = this;
    if (state === this.reported) return;
    this.reported = state;
    this.report?.(state);
  }
}
