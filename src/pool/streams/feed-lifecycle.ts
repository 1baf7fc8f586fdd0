import type { Subscription } from 'rxjs';
import { BehaviorSubject } from 'rxjs';
import { warn } from '#platform';
import type { StopRequest, Supplier } from '../../base/contract/pipeline.js';
import type { MemberState } from '../../base/contract/quorum.js';
import type { Restored, Source, SourceSink, SourceStartOptions, Stage } from '../../base/contract/source.js';
import type { StreamId, Task } from '../../base/contract/task.js';
import { asSourceError } from '../../base/errors/as-source-error.js';
import { describeThrown } from '../../base/errors/describe-thrown.js';
import type { PoolClosedError, StreamCounts } from '../../base/errors/error-classes.js';
import { abortedBy, isAbortError, onAbort } from '../../base/interop/abort-listeners.js';
import type { Dispatcher } from '../../dispatch/dispatcher.js';
import { type EarlyEnd, incompleteError, interruptionWarning } from '../../quorum/early-end.js';
import type { Members } from '../../quorum/members.js';
import type { ResultSink, SinkEvents } from '../../results/result-sink.js';
import { NO_SOURCE } from '../calls.js';
import type { Ending, FeedHandle, FeedRequest } from '../pool-types.js';
import { ReuseWatch } from '../reused-task-warning.js';
import { OutcomeRelay } from './outcome-relay.js';

/** The parts of the pool that a feed uses. */
export interface FeedPool {
  readonly dispatcher: Dispatcher;
  readonly membership: Members;
  /** Limits for schedulers that run in threads of their own. */
  readonly sourceOptions: SourceStartOptions;
  now(): number;
  /** Runs `work` after so many milliseconds. */
  after(ms: number, work: () => void): Subscription;
  /** Returns why the workers cannot solve a stream, as far as that is known. */
  refusal(request: FeedRequest): Ending;
  /** Called when the scheduler of the mission has finished; may be called more than once. */
  finished(): void;
}

/**
 * Runs one stream of tasks from its opening to its end. It decides which cause ended the stream first and what the
 * consumer is told.
 *
 * There may be a hundred thousand feeds at a time, so each is one object with methods: closures took three times the
 * memory.
 */
export class FeedLifecycle implements FeedHandle, SinkEvents, Stage, Supplier {
  readonly id: StreamId;
  readonly request: FeedRequest;
  /** All tasks are settled and delivered, and the scheduler is gone. */
  hasEnded = false;
  onReleaseError: FeedHandle['onReleaseError'];
  private readonly pool: FeedPool;
  private readonly ended: (feed: FeedLifecycle) => void;
  private readonly sink: ResultSink;
  /** Set once all tasks are to be cancelled, with the reason. */
  private cancelReason: Ending;
  /** The error of the stream waits for the results that came before it. */
  private isFailing = false;
  /** Set while a drain waits for tasks that the scheduler was asked for. */
  private drainTimer: Subscription | undefined;
  /** Set while a cancelled stream waits for the functions that take its outcomes. */
  private cancelTimer: Subscription | undefined;
  private stopper: AbortController | undefined;
  /** The source has ended, or takes nothing new. */
  private isStopping = false;
  private hasSourceEnded = false;
  /** The user has ended the stream early, and it finishes its tasks. */
  private isDrained = false;
  private isReleasing = false;
  private isAbandoned = false;
  private sourceFailure: Ending;
  private earlyEnd: EarlyEnd | undefined;
  private isAtEnd = false;
  private counts: StreamCounts | undefined;
  private givenUp: unknown[] | undefined;
  /** Number of values that did not become tasks because an option threw. */
  private refused = 0;
  /** Every task has its outcome, and the consumer has received all of them. */
  private isDelivered = false;
  /** The scheduler runs in another thread and is not gone yet. */
  private isSchedulerAlive = false;
  private opened = false;
  private endedWhileOpening = false;
  private source: Source | undefined;
  /** Closes the source while it is still being opened. */
  private openingSource: Pick<Source, 'close'> | undefined;
  private stopListening: (() => void) | undefined;
  private member: BehaviorSubject<MemberState> | undefined;

  /** `ended` is called once, when all tasks are delivered and the scheduler is gone. */
  constructor(id: StreamId, request: FeedRequest, pool: FeedPool, ended: (feed: FeedLifecycle) => void) {
    this.id = id;
    this.request = request;
    this.pool = pool;
    this.ended = ended;
    this.cancelReason = abortedBy(request.signal) ?? pool.refusal(request);
    this.sink = request.sink(this);
    if (request.outlet) request.outlet.supplier = this;
  }

  /** Number of values that the scheduler has dropped so far. */
  get dropped(): number {
    return this.refused + (this.source?.dropped ?? 0);
  }

  get outlet(): Stage['outlet'] {
    return this.request.outlet;
  }

  get slots(): number {
    return this.pool.dispatcher.slots;
  }

  get queueCapacity(): number {
    return this.pool.dispatcher.queueCapacity;
  }

  get isLossy(): boolean {
    return this.source?.upstream?.isLossy ?? false;
  }

  get sharedSources(): Supplier['sharedSources'] {
    return this.source?.upstream?.sharedSources ?? [];
  }

  get hasUnreadInput(): boolean {
    return this.incompleteError() !== undefined;
  }

  get sizeOf(): Stage['sizeOf'] {
    return this.request.payload && (() => this.pool.dispatcher.streams.get(this.id)?.taskBytes ?? 0);
  }

  get takesBatches(): boolean {
    return true;
  }

  get vacancies(): number {
    const feed = this.pool.dispatcher.streams.get(this.id);
    return feed ? this.slots - feed.inFlight - feed.queue.ready : 0;
  }

  get hasOutcomesTaken(): boolean {
    const feed = this.pool.dispatcher.streams.get(this.id);
    return feed !== undefined && feed.counters.done + feed.counters.failed > feed.unconsumed + feed.pendingOutcomes;
  }

  get isAborted(): boolean {
    return this.request.signal?.aborted === true;
  }

  get stopSignal(): AbortSignal {
    this.stopper ??= new AbortController();
    return this.stopper.signal;
  }

  /** What the stream waits for, apart from its tasks. */
  get awaited(): string | undefined {
    if (this.isDelivered || this.drainTimer) return `the scheduler of stream ${this.id}`;
    const feed = this.pool.dispatcher.streams.get(this.id);
    return feed?.unconsumed === 0 && feed.pendingOutcomes === 0
      ? undefined
      : `the consumer, deadLetters, onOutcome or processResult of stream ${this.id} to take its results`;
  }

  /** Opens the scheduler and starts the dispatch. */
  open(): void {
    const { request } = this;
    // Listen before any user code runs: the scheduler itself may abort the signal.
    if (request.signal && !this.cancelReason)
      this.stopListening = onAbort(request.signal, (reason) => this.abort(reason));
    const { sourceOptions, dispatcher } = this.pool;
    request.kept?.join(dispatcher, this.id);
    const reuse = sourceOptions.checkClones ? new ReuseWatch() : undefined;
    const source = this.cancelReason
      ? NO_SOURCE
      : request.open(new FeedIntake(this, reuse), { ...sourceOptions, stage: this });
    this.source = source;
    this.openingSource = undefined;
    if (this.cancelReason) source.close();
    if (source.watch) {
      this.isSchedulerAlive = true;
      source.watch((state) => {
        this.reportScheduler(state);
        this.isSchedulerAlive = state !== 'stopped' && state !== 'lost';
        this.finishIfGone();
      });
    } else this.reportScheduler('busy');
    this.startDispatch(source, reuse);
    this.opened = true;
    if (this.cancelReason) this.cancelTasks(this.cancelReason.error);
    else if (this.endedWhileOpening) this.sourceEnded();
  }

  drain(early?: EarlyEnd, shared: StopRequest['shared'] = []): void {
    if (this.isDelivered || this.cancelReason) return;
    if (early && (!early.isWanted || !this.earlyEnd)) this.earlyEnd = early;
    if (!this.earlyEnd) this.isAtEnd = true;
    this.isDrained ||= early !== undefined;
    const upstream = this.source?.upstream;
    if (!early || !upstream) return this.drainSource();
    this.inContext(() => upstream.stopHead({ early, timeout: this.pool.sourceOptions.stopTimeout, shared }));
    upstream.onEnd(() => this.drainSource());
  }

  /** A downstream pool is shutting down, and reports the unread input itself. */
  stopHead({ early, shared }: StopRequest): void {
    if (!this.opened) return;
    this.drain({ ...early, isWanted: true }, shared);
    if (early.cancelsWaiting) this.pool.dispatcher.cancelQueued(this.id, early.cause);
  }

  /** Tells downstream stages that the coming error is a cancellation, after which they must not finish their work. */
  markAborted(reason: unknown): void {
    if (this.request.outlet && !this.isDelivered) this.request.outlet.cancellation ??= { reason };
  }

  abort(reason: unknown): void {
    this.markAborted(reason);
    this.cancel(reason);
  }

  private inContext(work: () => void): void {
    if (this.request.inContext) this.request.inContext(work);
    else work();
  }

  private drainSource(): void {
    if (this.isDelivered || this.cancelReason || this.drainTimer) return;
    const { pool, source, isStopping } = this;
    this.isStopping = true;
    if (!isStopping) {
      const hasMore = source?.drain?.();
      // The source may have ended in that call, or cancelled the stream.
      if (this.cancelReason) return;
      if (hasMore && !this.hasSourceEnded)
        this.drainTimer = pool.after(pool.sourceOptions.stopTimeout, () => this.closeSource());
    }
    if (this.drainTimer) this.stopper?.abort();
    else this.closeSource();
  }

  cancel(reason: unknown): void {
    if (this.isDelivered || this.cancelReason) return;
    this.cancelReason = { error: reason };
    // Close the source now: commands that are planned but not carried out yet must not pull more tasks.
    (this.source ?? this.openingSource)?.close();
    this.endDrainWait();
    if (!this.hasSourceEnded) this.stopper?.abort();
    this.request.outlet?.fail();
    if (this.opened) this.cancelTasks(reason);
    // A call of `processResult` may never return, or may itself wait for this.
    if (this.isDelivered) return;
    this.cancelTimer = this.pool.after(this.pool.sourceOptions.stopTimeout, () => {
      this.mute(reason);
      this.sink.stopWaiting?.(reason);
    });
  }

  abandon(reason: unknown): void {
    this.isAbandoned = true;
    this.mute(reason);
    this.cancel(reason);
  }

  /** Removes the scheduler from the quorum. The scheduler of a mission stays a member to the end. */
  leaveQuorum(): void {
    if (!this.request.isMission) this.member?.complete();
  }

  /** Called when the consumer takes results after they were delivered. */
  consumed(count: number): void {
    this.pool.dispatcher.consumed(this.id, count);
  }

  waiting(count: number): void {
    this.pool.dispatcher.outcomesPending(this.id, count);
  }

  fatal(error: unknown): void {
    // This error is about an earlier result than the error that waits.
    if (this.isFailing) this.cancelReason = { error };
    this.mute(error);
    this.cancel(error);
  }

  failed(error: unknown): void {
    if (this.isFailing) return;
    if (this.isDelivered || this.cancelReason) return this.mute(error);
    this.isFailing = true;
    this.sink.mute(error, true);
    this.cancel(error);
  }

  drained(): void {
    if (this.isDelivered) return;
    this.isDelivered = true;
    this.stopListening?.();
    this.cancelTimer?.unsubscribe();
    const released = this.source?.released;
    this.isReleasing = released !== undefined;
    // Report the ending first: it decides whether the pool ends as stopped or failed. A mission waits for all members
    // anyway. Without an error so far, the release of the scheduler may still bring one.
    const isKnown = !released || this.cancelReason !== undefined;
    if (this.request.isMission && isKnown) this.reportEnding();
    if (!released) return this.finishIfGone();
    void released.then(() => {
      this.isReleasing = false;
      if (this.request.isMission && !isKnown) this.reportEnding();
      this.finishIfGone();
    });
  }

  /** Runs an option for tasks that are about to be queued. @throws the reason, if it cancels the stream, which then refuses them */
  whileOpen<V>(work: () => V): V {
    const wasOpen = !this.cancelReason;
    const value = work();
    if (wasOpen && this.cancelReason) throw (this.cancelReason as NonNullable<Ending>).error;
    return value;
  }

  refuse(values: readonly unknown[], error: unknown): void {
    this.refused += values.length;
    this.drop(values, { error });
  }

  drop(values: readonly unknown[], cause: Ending = this.cancelReason): void {
    this.sink.drop?.(values, cause ? cause.error : new DOMException('the task was dropped', 'AbortError'));
    if (this.earlyEnd) this.givenUp = (this.givenUp ?? []).concat(values);
    try {
      this.request.dropped?.(values);
    } catch (error) {
      if (this.isDelivered || this.cancelReason) warn(`onDropped threw ${describeThrown(error)}`);
      else this.failed(error);
    }
    const isTold = this.request.dropped || this.request.reportsOutcomes;
    if (isTold || !this.isDrained || cause || this.cancelReason || (!this.earlyEnd?.isWanted && !this.hasEnded)) return;
    warn(`a drain has left ${values.length} tasks of the scheduler unsolved. To get them, give the option onDropped`);
  }

  /** As in `for await`, an earlier error hides this one. */
  releaseFailed(error: unknown): boolean {
    if (this.hasEnded) return false;
    if (this.isAbandoned) return this.onReleaseError?.(error) ?? false;
    this.sourceFailure ??= { error: asSourceError(error) };
    return true;
  }

  /** Records cancelled tasks for the error of a stream that was ended early. */
  noteGivenUp(tasks: readonly Task[]): void {
    if (!this.earlyEnd || this.cancelReason) return;
    this.givenUp ??= [];
    for (const { value } of tasks) this.givenUp.push(value);
  }

  noteCounts(counts: StreamCounts): void {
    this.counts = counts;
  }

  opening(source: Pick<Source, 'close'>): void {
    this.openingSource = source;
  }

  pulled(tasks: readonly unknown[]): void {
    this.pool.dispatcher.push(this.id, tasks);
  }

  restored(tasks: Restored): void {
    this.pool.dispatcher.restore(this.id, tasks);
  }

  sourceFailed(error: unknown): void {
    // That is how a scheduler obeys its signal.
    if (!this.isStopping || !isAbortError(error)) this.sourceFailure = { error: asSourceError(error) };
    this.sourceEnded();
  }

  sourceEnded(): void {
    if (!this.opened) {
      this.endedWhileOpening = true;
      return;
    }
    if (this.cancelReason) return;
    this.hasSourceEnded = true;
    const isDraining = this.isStopping || this.isDrained;
    this.isStopping = true;
    if (isDraining) return this.closeSource();
    this.isAtEnd = true;
    this.reportSchedulerDone();
    this.pool.dispatcher.endInput(this.id);
  }

  private startDispatch(source: Source, reuse: ReuseWatch | undefined): void {
    const { request, pool, id, sink } = this;
    const { maxAttempts, timeout, rerun } = request;
    // Values that wait in the pool can no longer be dropped, so a lossy stream gets no more than the workers can run.
    const isLossy = this.isLossy && !request.queue.ranked;
    pool.dispatcher.open(
      {
        id,
        solver: request.solver,
        kind: 'stream',
        queue: request.queue,
        queueCapacity: source.upstream?.queueLimit || undefined,
        isLossy,
        retainsTasks: request.retainsTasks,
        ackConcurrency: request.ackConcurrency,
        resultCapacity: request.resultCapacity,
        resultBytes: request.resultBytes,
        maxAttempts,
        timeout,
        rerun,
      },
      Object.assign(new OutcomeRelay(this, source, request, sink), {
        onQueued: reuse && ((task: Task) => reuse.queued(task)),
      }),
    );
  }

  /** Ends a drain of the source. A loop may be waiting for the end, so all tasks that are left get room for their results. */
  private closeSource(): void {
    this.endDrainWait();
    if (this.source?.isSpent?.()) this.isAtEnd = true;
    this.reportSchedulerDone();
    const makesRoom = this.isDrained && this.request.reader !== undefined;
    this.pool.dispatcher.drain(this.id, makesRoom);
    if (!this.hasSourceEnded) this.stopper?.abort();
  }

  private endDrainWait(): void {
    this.drainTimer?.unsubscribe();
    this.drainTimer = undefined;
  }

  /** Lets nothing more reach the consumer. */
  private mute(reason: unknown): void {
    this.isFailing = false;
    this.sink.mute((this.cancelReason ?? { error: reason }).error);
  }

  private cancelTasks(reason: unknown): void {
    this.reportSchedulerDone();
    const { dispatcher } = this.pool;
    dispatcher.cancel(this.id, reason);
  }

  private reportSchedulerDone(): void {
    if (!this.source?.watch) this.reportScheduler('stopped');
    if (this.request.isMission) this.pool.finished();
  }

  private reportScheduler(state: MemberState): void {
    if (this.member) return this.member.next(state);
    this.member = new BehaviorSubject(state);
    this.pool.membership.add('scheduler', this.id, this.member);
  }

  private reportEnding(): void {
    this.request.ended(this.cancelReason ?? this.sourceFailure ?? this.incompleteEnding());
  }

  private incompleteError(): PoolClosedError | undefined {
    const { earlyEnd, counts, isAtEnd, givenUp = [] } = this;
    return earlyEnd && counts && incompleteError(earlyEnd, { counts, isAtEnd, givenUp });
  }

  /** Reports that a shutdown has cut the stream short, if it has. */
  private incompleteEnding(): Ending {
    const error = this.incompleteError();
    if (!error) return undefined;
    const { onInterrupted, completesEarly } = this.request;
    try {
      this.inContext(() => onInterrupted?.(error));
    } catch (thrown) {
      return { error: thrown, isOrderly: true };
    }
    if (this.earlyEnd?.isWanted && error.cancelled === 0) return undefined;
    if (!completesEarly) return { error, isOrderly: true };
    if (!onInterrupted) warn(interruptionWarning(error));
    return undefined;
  }

  private finishIfGone(): void {
    if (!this.isDelivered || this.isSchedulerAlive || this.isReleasing) return;
    if (!this.request.isMission) this.reportEnding();
    this.hasEnded = true;
    this.ended(this);
  }
}

/** Receives the tasks that the scheduler of a feed sends. */
class FeedIntake implements SourceSink<unknown> {
  readonly handovers: ReuseWatch | undefined;
  private readonly feed: FeedLifecycle;

  constructor(feed: FeedLifecycle, handovers: ReuseWatch | undefined) {
    this.handovers = handovers;
    this.feed = feed;
  }

  next(tasks: readonly unknown[]): void {
    this.feed.pulled(tasks);
  }

  restored(tasks: Restored): void {
    this.feed.restored(tasks);
  }

  end(): void {
    this.feed.sourceEnded();
  }

  fail(error: unknown): void {
    this.feed.sourceFailed(error);
  }

  opening(source: Pick<Source, 'close'>): void {
    this.feed.opening(source);
  }
}
