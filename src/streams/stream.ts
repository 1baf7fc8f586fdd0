// The lifecycle of one stream of tasks, from opening its scheduler to its completion or error.

import {
  BehaviorSubject,
  concat,
  filter,
  firstValueFrom,
  interval,
  type Observable,
  type SchedulerLike,
  switchMap,
  take,
  takeUntil,
  takeWhile,
  timer,
} from 'rxjs';
import { DEVELOPMENT } from '#development';
import { warn } from '#platform';
import { SERVER } from '#server';
import { loopsDownstreamOf, type Outlet } from '../backpressure/outlet.js';
import { isInInnerStream } from '../backpressure/subscriber-chain.js';
import { isHeld } from '../backpressure/tickets.js';
import type { Supplier } from '../backpressure/types.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import { FlowControl } from '../dispatch/streaming-results.js';
import type { StreamHandlers } from '../dispatch/types.js';
import type { PoolClosedError, StreamCounts } from '../errors.js';
import { asSourceError, describeThrown } from '../errors.js';
import { abortedBy, onAbort } from '../interop.js';
import type { Ending } from '../operators/pausable-observable.js';
import type { TimeSlicer } from '../platform/types.js';
import type { EarlyEnd, StopRequest } from '../protocol/frames.js';
import type { MemberState, Members } from '../quorum/quorum.js';
import { createSink } from '../results/create-sink.js';
import type { InContext, ResultConsumer, ResultSink, SinkEvents } from '../results/sink.js';
import { TicketRelay } from '../results/sink.js';
import { type LeavingLoop, leavingLoop } from '../scheduler/leaving-loop.js';
import { isDropping } from '../scheduler/overflow-buffer.js';
import { EMPTY_SOURCE, sourceInContext } from '../scheduler/source-lifecycle.js';
import type {
  BrokerConsumer,
  ResumeCounts,
  Source,
  SourceSink,
  SourceStartOptions,
  Stage,
  StageIntake,
} from '../scheduler/types.js';
import { StateSubject } from '../state-subject.js';
import type { StreamId } from '../task.js';
import { discardWarning, groupError, incompleteError, innerStreamError, interruptionWarning } from './interruption.js';
import type { MakeSink, MiddlewareSession } from './middleware.js';
import { ReuseWatch } from './reused-task-warning.js';
import { StreamConsumer } from './stream-consumer.js';
import { dispatchConfig, type StreamDefinition, taskCallbacks } from './stream-definition.js';

/**
 * One run of a stream of tasks: it connects a scheduler to the dispatcher and the dispatcher to a result buffer, and
 * decides how the run ends. It is a `Stage` to its scheduler and a `Supplier` to downstream stages.
 *
 * A pool may have a hundred thousand streams, so each subscribes to its phase only while it waits for a change.
 */
export class Stream implements SinkEvents, Stage, StageIntake, Supplier {
  readonly id: StreamId;
  readonly definition: StreamDefinition;
  readonly outlet: Outlet | undefined;
  readonly takesBatches = true;
  tickets: TicketRelay | undefined = undefined;
  resumed: ResumeCounts | undefined = undefined;
  private readonly destination: Destination;
  private readonly pool: StreamPool;
  private readonly session: MiddlewareSession | undefined;
  private readonly sink: ResultSink;
  private source: Source = EMPTY_SOURCE;

  private readonly phase$ = new BehaviorSubject<StreamPhase>('opening');
  /** The state of the scheduler, as a member of the quorum. */
  private readonly state$ = new StateSubject<MemberState>('busy');
  private ending: StreamError | undefined;
  /** The graceful shutdown that has reached the stream, and the tasks that it has left unsolved. */
  private interruption: { request: EarlyEnd; readonly unsolved: unknown[] } | undefined;
  /** Whether its own pool is closing, as opposed to one downstream. */
  private isPoolClosing = false;
  /** Set if a downstream pool cancels its waiting tasks. This stream then starts none either. */
  private cancelling: EarlyEnd | undefined;
  /** Emits when a draining scheduler has answered. */
  private reads$: BehaviorSubject<void> | undefined;
  private isInputComplete = false;
  private finalCounts: StreamCounts | undefined;
  /** Number of values that did not become tasks because an option threw. */
  private unqueued = 0;
  /** The index that the next input will have as a task. */
  private nextIndex = 0;
  private stopController: AbortController | undefined;
  /** Set once the consumer has left. Only a loop still takes an error of the scheduler's cleanup. */
  private left: { readonly loop: LeavingLoop | undefined } | undefined;

  constructor(definition: StreamDefinition, destination: Destination, pool: StreamPool) {
    this.id = pool.streams.newId();
    this.definition = definition;
    this.destination = destination;
    this.pool = pool;
    this.outlet = destination.expects === 'pulled values' ? undefined : destination.consumer.outlet;
    if (this.outlet) this.outlet.supplier = this;
    this.session = definition.createSession?.();
    const make: MakeSink = (target, options, events) =>
      createSink(
        target,
        { ...options, maxWaitingResults: definition.maxWaitingResults },
        destination.inContext,
        events,
        pool.slicer,
      );
    this.sink = this.session?.sink(make, destination, this) ?? make(destination, definition.options, this);
  }

  /** Starts the scheduler and the dispatch. The stream may have ended by the time this returns. */
  open(): void {
    const { id, definition, destination, pool, state$ } = this;
    const { signal, solver } = definition.options;
    const reuse = DEVELOPMENT && pool.sourceOptions.cloneWarning ? new ReuseWatch() : undefined;
    const rejection = abortedBy(signal) ?? pool.checkSolver(solver);
    if (rejection) this.cancel(rejection.error);
    else {
      // Listen first, because the scheduler itself may abort the signal.
      if (signal)
        this.whenPhase('releasing')
          .subscribe()
          .add(onAbort(signal, (reason) => this.abort(reason)));
      const open = sourceInContext((this.session ?? definition).open, destination.inContext);
      this.source = open(this.input(reuse), { stage: this, ...pool.sourceOptions });
      if (this.cancellation) this.source.close();
    }
    this.source.watch?.((state) => state$.next(state));
    pool.members.add('scheduler', id, state$);
    // What happened during the opening takes effect before the first task is requested.
    pool.dispatcher.transaction(() => {
      pool.dispatcher.open(dispatchConfig(id, definition, this.source), this.handlers(reuse), FlowControl);
      this.phase$.next('reading');
    });
  }

  /** The pool is closing: ends the input at the start of the pipe. */
  drain(early: EarlyEnd): void {
    if (this.phase === 'opening') return this.whenOpen(() => this.drain(early));
    const timeout = this.pool.sourceOptions.stopTimeout;
    this.isPoolClosing = true;
    this.stop({ early, timeout, onGroup: () => this.cancel(groupError(early)) });
    if (!early.cancelsWaiting || !this.awaitsInput) return;
    // Slow work upstream must not use up the time in which the finished results have to be saved.
    this.limitPhase('reading', () => {
      warn(discardWarning(timeout));
      this.drainSource();
    });
  }

  /** A downstream pool is shutting down, and reports the unread input itself. */
  stopHead(request: StopRequest): void {
    const { early } = request;
    if (early.cancelsWaiting) this.cancelling = early;
    this.stop({ ...request, early: { ...early, isWanted: true } });
    if (early.cancelsWaiting) this.pool.dispatcher.cancelQueued(this.id, early.cause);
  }

  /** Cancels all unsettled tasks, and ends the stream with `reason` as its error. */
  cancel(reason: unknown, after: 'earlier results' | 'cancellation' = 'cancellation'): void {
    if (!this.isActive) return;
    this.ending = { error: reason, after };
    // The dispatcher would close the source too, but only after the requests that it has already planned.
    this.source.close();
    this.stopController?.abort();
    // Flushing the result buffer frees capacity. In a round of its own, that would start more of the queued tasks.
    this.pool.dispatcher.transaction(() => {
      this.outlet?.fail();
      this.whenOpen(() => this.cancelTasks(reason));
    });
  }

  /** Tells downstream stages that the coming error is a cancellation, after which they must not finish their work. */
  markAborted(reason: unknown): void {
    if (this.outlet && !this.isDelivered) this.outlet.cancellation ??= { reason };
  }

  abort(reason: unknown): void {
    this.markAborted(reason);
    this.cancel(reason);
  }

  /** Like `cancel`, for a consumer that has left: nothing more is delivered to it. */
  abandon(reason: unknown): void {
    const loop = leavingLoop();
    this.left ??= { loop };
    loop?.releases.push(firstValueFrom(this.whenPhase('ended')));
    this.mute(reason);
    this.cancel(reason);
  }

  consumed(count: number): void {
    this.pool.dispatcher.consumed(this.id, count);
  }

  waiting(count: number): void {
    this.pool.dispatcher.outcomesPending(this.id, count);
  }

  fatal(error: unknown): void {
    // An error in processing one of the earlier results comes before the error that waits for them.
    if (this.ending?.after === 'earlier results') this.ending = { error, after: 'cancellation' };
    this.mute(error);
    this.cancel(error);
  }

  failed(error: unknown): void {
    if (this.ending?.after === 'earlier results') return;
    if (!this.isActive) return this.mute(error);
    this.sink.mute(error, true);
    this.cancel(error, 'earlier results');
  }

  drop(values: readonly unknown[], cause: Ending = this.cancellation): void {
    const { onDropped } = this.definition;
    const { onOutcome } = this.definition.options;
    if (onOutcome)
      this.sink.drop?.(values, cause ? cause.error : new DOMException('the task was dropped', 'AbortError'));
    const { interruption } = this;
    if (interruption) for (const value of values) interruption.unsolved.push(value);
    try {
      if (onDropped) for (const value of values) this.destination.inContext(() => onDropped(value));
    } catch (error) {
      if (this.isActive) this.failed(error);
      else warn(`onDropped threw ${describeThrown(error)}`);
    }
    if (onDropped || onOutcome || cause || !interruption) return;
    // In all other cases, the error of the interruption lists these tasks.
    if (interruption.request.isWanted || this.phase === 'ended')
      warn(
        `a drain has left ${values.length} tasks of the scheduler unsolved. To get them, use pullFrom(scheduler, { onDropped })`,
      );
  }

  releaseFailed(error: unknown): boolean {
    if (this.phase === 'ended') return false;
    if (this.left) return this.left.loop?.fail(error) ?? false;
    // As in `for await`, an earlier error hides this one.
    this.ending ??= { error: asSourceError(error), after: 'all tasks' };
    return true;
  }

  /** Number of values of the scheduler that never became tasks. */
  get dropped(): number {
    return this.unqueued + this.source.dropped;
  }

  /** Describes what the stream waits for, apart from its tasks. */
  get awaited(): string | undefined {
    if (this.phase === 'draining' || this.isDelivered) return `the scheduler of stream ${this.id}`;
    if (this.tasks?.unconsumed !== 0 || this.tasks.pendingOutcomes !== 0)
      return `the consumer, deadLetters, onOutcome or processResult of stream ${this.id} to take its results`;
    return this.awaitsInput ? `the steps before stream ${this.id} to finish their values` : undefined;
  }

  /** Whether a graceful shutdown waits for the pipe before the stream to complete. */
  get awaitsInput(): boolean {
    return this.isStopping && this.phase === 'reading';
  }

  /**
   * A value that the overflow strategy drops must not be delivered again, so such a stream takes no acknowledgement
   * tickets.
   */
  get holds(): boolean {
    return !isDropping(this.definition.overflow);
  }

  get intake(): StageIntake {
    return this;
  }

  get supplier(): Supplier {
    return this;
  }

  get consumer(): BrokerConsumer | undefined {
    return SERVER ? new StreamConsumer(this.id, this.definition.options, this.pool.dispatcher) : undefined;
  }

  get slots(): number {
    return this.pool.dispatcher.slots;
  }

  get queueCapacity(): number {
    return this.pool.dispatcher.queueCapacity;
  }

  /** A broker's message may refer to its whole connection, so the size of recent tasks stands in for its own. */
  get sizeOf(): StageIntake['sizeOf'] {
    return this.definition.options.payload && (() => this.tasks?.taskBytes ?? 0);
  }

  get stopSignal(): AbortSignal {
    this.stopController ??= new AbortController();
    return this.stopController.signal;
  }

  get isSignalled(): boolean {
    return this.stopController?.signal.aborted === true;
  }

  get isLossy(): boolean {
    return this.source.upstream?.isLossy ?? false;
  }

  get isStopping(): boolean {
    return this.interruption !== undefined;
  }

  get hasUnreadInput(): boolean {
    return this.interruptionError() !== undefined;
  }

  private get tasks() {
    return this.pool.dispatcher.streams.get(this.id);
  }

  private get phase(): StreamPhase {
    return this.phase$.value;
  }

  private get isDelivered(): boolean {
    return this.phase === 'releasing' || this.phase === 'ended';
  }

  get cancellation(): StreamError | undefined {
    return this.ending?.after === 'all tasks' ? undefined : this.ending;
  }

  private get isActive(): boolean {
    return !this.isDelivered && !this.cancellation;
  }

  private whenPhase(phase: StreamPhase): Observable<StreamPhase> {
    return this.phase$.pipe(
      filter((each) => each === phase),
      take(1),
    );
  }

  private whenOpen(work: () => void): void {
    if (this.phase === 'opening') this.whenPhase('reading').subscribe(work);
    else work();
  }

  /** Calls `onTimeout` if the stream is in this phase, and still is after `stopTimeout`. */
  private limitPhase(phase: StreamPhase, onTimeout: () => void): void {
    const left$ = this.phase$.pipe(filter(() => this.phase !== phase));
    timer(this.pool.sourceOptions.stopTimeout, this.pool.clock).pipe(takeUntil(left$)).subscribe(onTimeout);
  }

  /** Connects the scheduler to the dispatcher. */
  private input(reuse: ReuseWatch | undefined): SourceSink<unknown> {
    return {
      handovers: reuse,
      next: (values) => this.push(this.receive(values)),
      restored: (outcomes) =>
        this.pool.dispatcher.restore(this.id, { ...outcomes, values: this.receive(outcomes.values) }),
      resumed: (counts) => {
        this.resumed = counts;
        this.pool.changed();
      },
      end: () => this.sourceEnded(),
      fail: (error) => {
        if (this.isActive) this.ending = { error: asSourceError(error), after: 'all tasks' };
        this.sourceEnded();
      },
      opening: (source) => {
        if (this.phase === 'opening') this.source = { ...EMPTY_SOURCE, close: () => source.close() };
      },
    };
  }

  private push(values: readonly unknown[]): void {
    const { id, cancelling } = this;
    const { dispatcher } = this.pool;
    if (!cancelling) return dispatcher.push(id, values);
    dispatcher.transaction(() => {
      dispatcher.push(id, values);
      dispatcher.cancelQueued(id, cancelling.cause);
    });
  }

  /** Returns inputs without their tickets. */
  private receive(values: readonly unknown[]): readonly unknown[] {
    this.reads$?.next();
    const firstIndex = this.nextIndex;
    this.nextIndex += values.length;
    if (!SERVER || !values.some(isHeld)) return values;
    this.tickets ??= new TicketRelay();
    return this.tickets.receive(values, firstIndex);
  }

  /** Connects the dispatcher to the source, the sink and the options. */
  private handlers(reuse: ReuseWatch | undefined): StreamHandlers {
    const { source, sink } = this;
    const { options } = this.definition;
    const { attributes, ...callbacks } = taskCallbacks(options, this.destination.inContext);
    return {
      source,
      ...callbacks,
      attributes:
        attributes &&
        ((values) => {
          const wasActive = this.isActive;
          const marked = attributes(values);
          // If an option has cancelled the stream, throwing gets the values reported as dropped.
          if (wasActive && this.cancellation) throw this.cancellation.error;
          return marked;
        }),
      keepsFailures: (options.journal ?? options.deadLetters ?? options.onOutcome) !== undefined,
      onQueued: reuse?.queued.bind(reuse),
      timed: sink.timed,
      check: sink.check?.bind(sink),
      enqueued: (parent, children) => {
        this.tickets?.expect(parent, children.length);
        sink.enqueued?.(parent, children);
      },
      deliver: sink.deliver.bind(sink),
      parts: (worker, task, values) => {
        this.tickets?.expect(task, values.length);
        return sink.parts(worker, task, values);
      },
      ended: (task) => {
        sink.ended(task);
        this.tickets?.complete(task);
      },
      fail: sink.fail.bind(sink),
      cancel: (tasks, reason) => {
        if (!this.cancellation) for (const { value } of tasks) this.interruption?.unsolved.push(value);
        if (this.tickets) for (const task of tasks) this.tickets.drop(task);
        sink.cancel(tasks, reason);
      },
      fatal: (error, unqueued = []) => {
        this.unqueued += unqueued.length;
        if (unqueued.length > 0) this.drop(unqueued, { error });
        this.failed(error);
      },
      over: (counts) => {
        this.finalCounts = counts;
        sink.finish(() => this.release());
      },
    };
  }

  /** Takes no new tasks from the scheduler, and finishes those that were taken. */
  private stop(request: StopRequest): void {
    if (!this.isActive) return;
    if (this.phase === 'opening') return this.whenOpen(() => this.stop(request));
    const { early } = request;
    this.interruption ??= { request: early, unsolved: [] };
    if (!early.isWanted) this.interruption.request = early;
    const { upstream } = this.source;
    if (!upstream) return this.drainSource();
    // A pipeline is stopped at its head, so that the values inside it still arrive.
    this.destination.inContext(() => upstream.stopHead(request));
    upstream.onEnd(() => this.drainSource());
  }

  private sourceEnded(): void {
    if (this.phase === 'opening') return this.whenOpen(() => this.sourceEnded());
    if (!this.isActive) return;
    // The signal of a scheduler that has ended is never aborted.
    if (!this.isSignalled) this.stopController = undefined;
    if (this.interruption) return this.closeSource();
    this.isInputComplete = true;
    this.endInput();
    this.pool.dispatcher.endInput(this.id);
  }

  private drainSource(): void {
    if (!this.isActive || this.phase === 'draining') return;
    if (this.phase === 'finishing') return this.closeSource();
    this.phase$.next('draining');
    if (!this.source.drain?.()) return this.closeSource();
    this.limitRead();
    this.stopController?.abort();
  }

  /** Closes a draining scheduler that has not answered for `stopTimeout`. Tasks that wait for capacity have no limit. */
  private limitRead(): void {
    const { clock, sourceOptions } = this.pool;
    this.reads$ = new BehaviorSubject<void>(undefined);
    this.reads$
      .pipe(
        switchMap(() => interval(sourceOptions.stopTimeout, clock)),
        takeUntil(this.phase$.pipe(filter(() => this.phase !== 'draining'))),
        filter(() => this.tasks?.requested !== 0),
      )
      .subscribe(() => this.closeSource());
  }

  /** Ends the input of an interrupted stream. */
  private closeSource(): void {
    if (!this.isActive) return;
    if (this.source.isExhausted?.()) this.isInputComplete = true;
    this.endInput();
    // A loop may be awaiting `close()` instead of reading, so its remaining tasks must not wait for result capacity.
    this.pool.dispatcher.drain(this.id, this.destination.expects === 'pulled values');
    this.stopController?.abort();
  }

  private cancelTasks(reason: unknown): void {
    this.endInput();
    this.pool.dispatcher.cancel(this.id, reason);
    // A call of `processResult` or `onOutcome` may never return, or may itself wait for the end of the stream.
    this.limitPhase('finishing', () => {
      this.mute(reason);
      this.sink.stopWaiting?.(reason);
    });
  }

  private endInput(): void {
    if (this.phase === 'reading' || this.phase === 'draining') this.phase$.next('finishing');
    if (!this.source.watch) this.state$.next('stopped');
    this.destination.onInputEnd?.();
  }

  private mute(reason: unknown): void {
    const { cancellation } = this;
    if (cancellation) cancellation.after = 'cancellation';
    this.sink.mute(cancellation ? cancellation.error : reason);
  }

  /** Ends the stream once its scheduler has cleaned up and stopped. The cleanup may still fail it. */
  private release(): void {
    const { destination, state$ } = this;
    this.phase$.next('releasing');
    this.tickets?.dropAll();
    // A pool that exists for a cancelled stream stops its workers now. It waits for the scheduler before it ends.
    const reported = destination.onInputEnd && this.cancellation;
    if (reported) destination.ended(reported);
    const running$ = state$.pipe(takeWhile((state) => state !== 'stopped' && state !== 'lost'));
    const { released } = this.source;
    (released ? concat(released, running$) : running$).subscribe({
      complete: () => {
        if (!reported) destination.ended(this.ending ?? this.reportInterruption());
        this.phase$.next('ended');
        // The only scheduler of a pool remains in its quorum.
        if (!destination.onInputEnd) state$.complete();
        this.pool.streams.remove(this);
      },
    });
  }

  private interruptionError(): PoolClosedError | undefined {
    const { interruption, finalCounts: counts, isInputComplete: isAtEnd } = this;
    return (
      interruption &&
      counts &&
      incompleteError(interruption.request, { counts, isAtEnd, cancelledTasks: interruption.unsolved })
    );
  }

  /** Tells the user if a graceful shutdown has cut the stream short, and returns the resulting ending. */
  private reportInterruption(): Ending {
    const error = this.interruptionError();
    const early = this.interruption?.request;
    if (!error || !early) return undefined;
    const { onInterrupted } = this.definition.options;
    try {
      this.destination.inContext(() => onInterrupted?.(error));
    } catch (thrown) {
      return { error: thrown, isGraceful: true };
    }
    if (onInterrupted) return undefined;
    // The operator around an inner stream would take a part for the whole.
    if (this.isPoolClosing && this.outlet?.connections.some(isInInnerStream))
      return { error: innerStreamError(error), isGraceful: true };
    if (early.isWanted && error.cancelled === 0) return undefined;
    if (!this.outlet) return { error, isGraceful: true };
    // An Observable completes, so that downstream operators flush. A loop at the end of the pipeline throws afterwards.
    const loops = loopsDownstreamOf(this.outlet);
    for (const loop of loops) loop.interrupted?.(error);
    if (loops.length === 0) warn(interruptionWarning(error));
    return undefined;
  }
}

/** Where the results of a stream go. */
export type Destination = ResultConsumer & {
  /** The async context in which the scheduler, the options and the consumer are called. */
  readonly inContext: InContext;
  /** Present if the pool exists only for this stream. It is called, perhaps repeatedly, once no more tasks will come. */
  readonly onInputEnd?: () => void;
  /** Called once, after the last result. */
  ended(ending: Ending): void;
};

/** The parts of a pool that its streams use. */
export interface StreamPool {
  readonly streams: { newId(): StreamId; remove(stream: Stream): void };
  readonly dispatcher: Dispatcher;
  readonly members: Members;
  readonly clock: SchedulerLike;
  readonly slicer: TimeSlicer | undefined;
  readonly sourceOptions: SourceStartOptions;
  /** Returns an error if the workers are known to lack this solver. */
  checkSolver(name: string | undefined): Ending;
  changed(): void;
}

/**
 * A stream only moves forward through these phases, and may skip `draining`.
 * - `opening`: the scheduler is being started. The dispatcher does not know the stream yet.
 * - `reading`: tasks are pulled from the scheduler.
 * - `draining`: the scheduler was told to stop, and delivers the tasks that it has already taken.
 * - `finishing`: the input has ended. The remaining outcomes are on their way to the consumer.
 * - `releasing`: all outcomes are delivered. The scheduler is cleaning up.
 */
type StreamPhase = 'opening' | 'reading' | 'draining' | 'finishing' | 'releasing' | 'ended';

/**
 * The error with which a stream will end, and what is still delivered before it:
 * - `all tasks`: the scheduler has thrown, and the tasks that it gave before remain valid.
 * - `earlier results`: a task has failed. The other tasks are cancelled.
 * - `cancellation`: all tasks are cancelled, and no other error can replace this one.
 */
interface StreamError {
  readonly error: unknown;
  after: 'all tasks' | 'earlier results' | 'cancellation';
}
