import { type Observable, Subject } from 'rxjs';
import { registeredSerializer } from '#inline';
import type { LogLine } from '../base/contract/log-line.js';
import type { Observer } from '../base/contract/pool-observer.js';
import type { Phase, PoolStatus } from '../base/contract/pool-status.js';
import type { Quorum } from '../base/contract/quorum.js';
import type { SolverOffer } from '../base/contract/solver.js';
import type { KeyRules } from '../base/contract/task-queue.js';
import { abortedBy } from '../base/interop/abort-listeners.js';
import { cloneOption } from '../base/serialization/clone-option.js';
import type { Serializer } from '../base/serialization/serializer.js';
import type { CloneRules } from '../base/serialization/value-format.js';
import { NO_KEY } from '../base/task-marks.js';
import { type SerializerOffer, serializerMisfit } from '../base/wire/serializer-sample.js';
import type { EarlyEnd } from '../quorum/early-end.js';
import { takesTasks } from '../quorum/pool-phase.js';
import { Shutdown } from '../quorum/shutdown.js';
import { stallWarning } from '../quorum/stall-warning.js';
import type { Call, PromiseSink } from '../results/promise-sink.js';
import { CallLimit } from './calls/call-limit.js';
import { CallsBySolver } from './calls/calls-by-solver.js';
import { RUN_FEED, RunCalls } from './calls/run-calls.js';
import { checkLimit } from './options/check-options.js';
import { solverRefusal } from './options/check-solver-name.js';
import type { Ending, FeedHandle, FeedRequest, PoolCore } from './pool-types.js';
import { ReuseWatch } from './reused-task-warning.js';
import { StatusMetrics } from './status/status-metrics.js';
import { countsBySolver, statusOf } from './status/status-totals.js';
import { Feeds, type FeedsConfig } from './streams/feeds.js';
import { WaitingForWorkers } from './waiting-for-workers.js';
import { WorkerEvents, type WorkerEventsPool, type WorkerStages } from './worker-events.js';

/** The stages of one pool, assembled by `createPool`. */
export interface PoolStages extends WorkerStages {
  /** Creates the sink for the calls of one solver. */
  calls(): PromiseSink;
  /** The workers that were given up, but still run a native call. */
  readonly lingering: { readonly count: number } | undefined;
}

/** What the stages report to the engine. */
export interface StageEvents {
  readonly workers: WorkerEvents;
  /** Takes the lines that workers print. */
  readonly logs$: Subject<LogLine>;
  /** The plan state has changed: something was settled, queued, or has ended. */
  changed(): void;
  failAll(error: unknown): void;
}

export interface CoreConfig
  extends Pick<FeedsConfig, 'maxUnsettled' | 'queueBytes' | 'capacity' | 'sourceOptions' | 'now' | 'after'> {
  /** Where the workers are, unless they are in this process. */
  readonly remote?: CloneRules['remote'];
  readonly concurrency: number;
  readonly serializer?: Serializer | undefined;
  readonly spread?: boolean | undefined;
  readonly outageTimeout: number;
  /** Maximum number of `run()` calls that wait. */
  readonly maxQueue: number;
  /** Limits for `run()` calls that have a key. */
  readonly keyRules: KeyRules;
  /** Runs `work` in a turn of its own. */
  later(work: () => void): void;
}

/** Runs a pool from its start to its end. */
export class PoolEngine implements PoolCore, StageEvents, WorkerEventsPool {
  readonly changed$: Subject<void> = new Subject();
  readonly logs$: Subject<LogLine> = new Subject();
  readonly workers: WorkerEvents = new WorkerEvents(this);
  readonly stages: PoolStages;
  readonly shutdown: Shutdown;
  private readonly feeds: Feeds;
  private readonly calls: CallsBySolver;
  /** The names of the solvers, once the first worker has told them. */
  private solverNames: readonly string[] | undefined;
  private readonly callLimit: CallLimit;
  private readonly waiting: WaitingForWorkers;
  private readonly config: CoreConfig;
  private readonly awaitIdle: (() => void)[] = [];
  private readonly metrics: StatusMetrics;
  /** Number of tasks that the workers run at a time. The plan may not have seen its last change yet. */
  private capacity: number;
  private reportedPhase: Phase | undefined;
  private readonly cloneRules: CloneRules;

  constructor(config: CoreConfig, assemble: (events: StageEvents) => PoolStages) {
    this.config = config;
    this.capacity = config.capacity;
    this.metrics = new StatusMetrics(config.now, config.concurrency);
    this.cloneRules = { checkClones: config.sourceOptions.checkClones, remote: config.remote };
    this.stages = assemble(this);
    const { membership, calls, crew, dispatcher } = this.stages;
    this.calls = new CallsBySolver((solver, isKeyed) => {
      const feed = solver === undefined && !isKeyed ? RUN_FEED : this.feeds.newId();
      const reuse = config.sourceOptions.checkClones ? new ReuseWatch() : undefined;
      return new RunCalls(
        dispatcher,
        calls(),
        () => config.now(),
        feed,
        solver,
        isKeyed ? config.keyRules : undefined,
        reuse,
      );
    });
    this.callLimit = new CallLimit({
      maxQueue: config.maxQueue,
      running: () => config.capacity + dispatcher.state.addedSlots,
      pending: () => this.calls.pending,
      later: config.later,
    });
    this.feeds = new Feeds({
      ...config,
      dispatcher,
      membership,
      refusal: ({ solver }) => this.refuseSolver(solver),
      finished: () => this.shutdown.begin(),
      changed: () => this.changed(),
    });
    this.shutdown = new Shutdown({
      crew,
      quorum$: this.quorum$,
      clock: config,
      work: {
        closeIntake: (early) => {
          this.feeds.drain(early);
          for (const calls of this.calls.all) calls.end();
        },
        cancelWaiting: (early) => {
          // If the shutdown had begun before, the feeds were not drained with this reason.
          this.feeds.drain({ ...early, cancelsWaiting: true });
          dispatcher.apply({ type: 'given-up', reason: early.cause });
        },
        cancelAll: (reason) => {
          this.feeds.cancel(reason);
          for (const calls of this.calls.all) calls.cancelAll(reason);
        },
        resume: () => this.resume(),
        accounts: () => ({
          quiet: dispatcher.isQuiet,
          drained: this.feeds.size === 0 && this.calls.pending === 0,
          abandoned: dispatcher.hasAbandoned,
        }),
      },
      stalled: (ms) => this.stages.warn(stallWarning(ms, this.status(), this.feeds.awaited)),
      over: () => {
        this.reportPhase();
        this.changed$.next();
        // The end of the last worker may still be reported, with the line that it had begun.
        queueMicrotask(() => this.logs$.complete());
      },
    });
    this.waiting = new WaitingForWorkers({
      ...config,
      outage: () => this.workers.presentOutage,
      isReady: () => crew.isReady,
      refusal: () => this.refusal(),
      hasQueued: () => this.queued > 0 && !dispatcher.state.paused,
      failCalls: (reason) => {
        for (const { feed } of this.calls.all) dispatcher.apply({ type: 'no-workers', feed, reason });
      },
      failStreams: (error) => dispatcher.state.paused || this.feeds.cancelWaiting(error),
      changed: () => this.changed(),
    });
    crew.start();
    this.changed();
  }

  get phase(): Phase {
    return this.shutdown.phase;
  }

  get quorum$(): Observable<Quorum> {
    return this.stages.membership.quorum$;
  }

  get queued(): number {
    return this.stages.dispatcher.state.totals.queued;
  }

  get closing(): EarlyEnd | undefined {
    return this.shutdown.cancelled ? undefined : this.shutdown.early;
  }

  get unconsumed(): number {
    return this.feeds.unconsumed;
  }

  get size(): number {
    return this.stages.membership.size;
  }

  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.awaitIdle.push(resolve);
      this.reportIdle();
    });
  }

  ready(): Promise<void> {
    return this.waiting.ready();
  }

  setLimit(option: 'size' | 'rate', given: unknown): void {
    const { config, stages } = this;
    const limits = checkLimit(option, given);
    const { crew, dispatcher } = stages;
    if ('rate' in limits) return dispatcher.apply({ type: 'rate-changed', rate: limits.rate });
    const by = limits.size.max * config.concurrency - this.capacity;
    this.capacity += by;
    // Workers that are too many retire first, or the plan would give them more tasks.
    dispatcher.together(() => {
      dispatcher.apply({ type: 'resized', by });
      crew.resize(limits.size);
    });
  }

  room(): Promise<void> {
    return this.callLimit.room();
  }

  status(): PoolStatus {
    const { membership, dispatcher } = this.stages;
    const lingering = this.stages.lingering?.count ?? 0;
    const closing = (this.shutdown.early ?? this.shutdown.cancelled) !== undefined;
    const { lostWorkers } = this.workers;
    const workers = membership.workerStatus();
    const rest = { closing, dropped: this.feeds.dropped, lostWorkers, lingering, workers };
    const counts = statusOf(this.phase, dispatcher.state, (feed) => this.feeds.total(feed), rest);
    return this.metrics.status(counts, countsBySolver(dispatcher.state, this.solverNames));
  }

  measure(): () => void {
    return this.metrics.measure((times) => this.observe(times));
  }

  observe(observer: Observer): () => void {
    return this.stages.observers.add(observer);
  }

  feed(request: FeedRequest): FeedHandle {
    return this.feeds.add(request, (handle) => {
      // The scheduler may have ended the pool while it sent its first values.
      const { cancelled, hasBegun, early } = this.shutdown;
      if (cancelled) handle.cancel(cancelled.error);
      else if (hasBegun && !request.isMission) handle.drain(early);
    });
  }

  call(value: unknown, call: Call): void {
    const refused =
      abortedBy(call.signal) ?? this.refusal() ?? this.refuseSolver(call.solver) ?? this.callLimit.refusal();
    if (refused) return call.reject(refused.error);
    const isKeyed = call.marks !== undefined && call.marks.key !== NO_KEY;
    const calls = isKeyed ? this.calls.keyedOf(call.solver) : this.calls.of(call.solver);
    this.stages.observers.called(calls.feed, calls.next);
    calls.add(value, call);
    this.callLimit.called();
  }

  refusal(): Ending {
    return this.shutdown.refusal;
  }

  broadcast(message: unknown): void {
    this.stages.crew.broadcast(cloneOption('message', message, this.cloneRules, this.config.serializer));
  }

  pause(): void {
    if (!this.shutdown.isAwaited) this.stages.dispatcher.apply({ type: 'paused' });
  }

  resume(): void {
    this.stages.dispatcher.apply({ type: 'resumed' });
  }

  close(done: (ending: Ending) => void, early?: EarlyEnd): void {
    this.shutdown.close(done, early);
  }

  giveUp(early: EarlyEnd): void {
    this.shutdown.giveUp(early);
  }

  terminate(reason: unknown, failed: boolean, done: (ending: Ending) => void, atOnce = false): void {
    if (!failed) this.feeds.markAborted(reason);
    this.shutdown.terminate(reason, failed, done, atOnce);
  }

  /** Learns the solvers from the first worker, and refuses the streams and calls so far that ask for another one. */
  offered(offer: SolverOffer | undefined, values: SerializerOffer): void {
    const { config, stages } = this;
    const misfit = serializerMisfit(config.serializer, values);
    if (misfit) return this.failAll(misfit);
    if (values.isThreadsJs) stages.dispatcher.serializer ??= registeredSerializer(config.spread);
    if (this.solverNames) return;
    this.solverNames = offer ?? [];
    this.feeds.cancelRefused();
    for (const calls of this.calls.all) {
      const refused = this.refuseSolver(calls.solver);
      if (refused) calls.cancelAll(refused.error);
    }
  }

  private refuseSolver(solver: string | undefined): Ending {
    const error = this.solverNames && solverRefusal(solver, this.solverNames);
    return error && { error };
  }

  /** Cancels all tasks with the error, and refuses later ones with it. */
  failAll(error: unknown): void {
    this.shutdown.fail(error);
    this.waiting.update();
  }

  /**
   * Updates what depends on the plan state: whether the pool keeps the process alive, the reported phase, and the
   * shutdown.
   */
  changed(): void {
    const { feeds, calls, shutdown, waiting } = this;
    waiting.update();
    this.stages.crew.keepProcessAlive(feeds.size > 0 || calls.pending > 0 || shutdown.hasBegun || waiting.isAwaited);
    this.reportPhase();
    this.shutdown.update();
    this.callLimit.update(!takesTasks(this.phase));
    this.reportIdle();
    if (this.changed$.observed) this.changed$.next();
  }

  private reportIdle(): void {
    if (this.awaitIdle.length === 0) return;
    if (this.feeds.size > 0 || this.calls.pending > 0 || this.stages.dispatcher.hasLeases) return;
    for (const resolve of this.awaitIdle.splice(0)) resolve();
  }

  private reportPhase(): void {
    if (this.reportedPhase === this.phase) return;
    this.reportedPhase = this.phase;
    this.stages.observers.phase(this.phase);
  }
}
