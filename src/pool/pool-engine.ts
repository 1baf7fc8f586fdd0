import { audit, first, lastValueFrom, Observable, type SchedulerLike, Subject, share, startWith } from 'rxjs';
import { registeredSerializer } from '#inline';
import type { LogLine } from '../base/contract/log-line.js';
import type { Observer } from '../base/contract/pool-observer.js';
import type { Phase, PoolStatus } from '../base/contract/pool-status.js';
import type { Quorum } from '../base/contract/quorum.js';
import type { SolverOffer } from '../base/contract/solver.js';
import { cloneOption } from '../base/serialization/clone-option.js';
import type { Serializer } from '../base/serialization/serializer.js';
import type { CloneRules } from '../base/serialization/value-format.js';
import { type SerializerOffer, serializerMisfit } from '../base/wire/serializer-sample.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { ObserverHub } from '../dispatch/observer-hub.js';
import type { Members } from '../quorum/members.js';
import type { Supervisor } from '../workers/supervisor.js';
import { Calls } from './calls.js';
import { TaskDurations, ThroughputMeter } from './metrics.js';
import { type CheckedPoolOptions, type Limit, solverNameError } from './options/check-options.js';
import { Shutdown } from './shutdown.js';
import { countsBySolver, statusOf, withText } from './status.js';
import { OpenStreams } from './streams/open-streams.js';
import type { Ending, StreamPool } from './streams/stream.js';
import { WaitingForWorkers } from './waiting-for-workers.js';
import { connectWorkers } from './worker-events.js';

/** The stages of one pool, assembled by `createPool`. */
export interface PoolStages {
  readonly crew: Supervisor;
  readonly dispatcher: Dispatcher;
  readonly membership: Members;
  readonly observers: ObserverHub;
  warn(message: string): void;
  /** The workers that were given up, but still run a native call. */
  readonly lingering: { readonly count: number } | undefined;
}

/** What the stages report to the engine. */
export interface StageEvents {
  /** Takes the lines that workers print. */
  readonly logs$: Subject<LogLine>;
  /** The plan state has changed: something was settled, queued, or has ended. */
  changed(): void;
  failAll(error: unknown): void;
}

export interface CoreConfig extends Pick<StreamPool, 'sourceOptions'> {
  now(): number;
  /** Where the workers are, unless they are in this process. */
  readonly remote?: CloneRules['remote'];
  readonly concurrency: number;
  readonly serializer?: Serializer | undefined;
  readonly spread?: boolean | undefined;
  readonly outageTimeout: number;
  readonly options: CheckedPoolOptions;
  readonly clock: SchedulerLike;
}

/** Runs a pool from its start to its end. */
export class PoolEngine implements StageEvents {
  readonly changed$: Subject<void> = new Subject();
  readonly logs$: Subject<LogLine> = new Subject();
  readonly stages: PoolStages;
  readonly shutdown: Shutdown;
  readonly streams: OpenStreams;
  readonly calls: Calls;
  /** The names of the solvers, once the first worker has told them. */
  private solverNames: readonly string[] | undefined;
  private readonly waiting: WaitingForWorkers;
  private readonly config: CoreConfig;
  private readonly durations = new TaskDurations();
  private readonly throughput: ThroughputMeter;
  readonly measuring$: Observable<never> = new Observable<never>(() => this.observe(this.durations)).pipe(share());
  private readonly idle$ = this.changed$.pipe(
    startWith(undefined),
    first(() => this.streams.size === 0 && this.calls.pending === 0 && !this.stages.dispatcher.hasLeases),
    share(),
  );
  /** Number of tasks that the workers run at a time. The plan may not have seen its last change yet. */
  private readonly cloneRules: CloneRules;

  constructor(config: CoreConfig, assemble: (events: StageEvents) => PoolStages) {
    this.config = config;
    this.throughput = new ThroughputMeter(config.now(), config.concurrency);
    this.cloneRules = { checkClones: config.sourceOptions.checkClones, remote: config.remote };
    this.stages = assemble(this);
    const { membership, observers, crew, dispatcher } = this.stages;
    const { options, clock } = config;
    const parts = { options, clock, dispatcher, observers, changed$: this.changed$, changed: () => this.changed() };
    this.calls = new Calls({
      ...parts,
      slots: () => dispatcher.slots,
      newStreamId: () => this.streams.newId(),
      rejection: () => this.shutdown.rejection(),
      checkSolver: (solver) => this.refuseSolver(solver),
    });
    this.streams = new OpenStreams({
      ...config,
      dispatcher,
      members: membership,
      checkSolver: (solver) => this.refuseSolver(solver),
      changed: () => this.changed(),
    });
    this.shutdown = new Shutdown(
      {
        ...parts,
        workers: crew,
        streams: this.streams,
        calls: this.calls,
        quorum$: membership.summary$,
        status: () => this.status(),
      },
      options.stopTimeout,
      clock,
    );
    this.shutdown.phase$.pipe(audit(() => this.changed$)).subscribe((phase) => observers.phase(phase));
    // The last worker may still report a line that it had begun.
    this.shutdown.stopped$.subscribe(() => queueMicrotask(() => this.logs$.complete()));
    this.waiting = new WaitingForWorkers({
      ...config,
      workers: crew,
      changed$: this.changed$,
      rejection: () => this.shutdown.rejection(),
      hasQueued: () => this.queued > 0 && !dispatcher.isPaused,
      failCalls: (reason) => {
        for (const { id: feed } of this.calls.streams) dispatcher.cancelQueued(feed, reason);
      },
      failStreams: (error) => dispatcher.isPaused || this.streams.cancelWaiting(error),
      changed: () => this.changed(),
    });
    connectWorkers({
      ...parts,
      workers: crew,
      members: membership,
      offered: (offer, values) => this.offered(offer, values),
      fail: (error) => this.failAll(error),
      teardownFailed: (message, cause) => this.shutdown.recordTeardownError(message, cause),
    });
    this.changed();
  }

  get phase(): Phase {
    return this.shutdown.phase;
  }

  get quorum$(): Observable<Quorum> {
    return this.stages.membership.quorum$;
  }

  get queued(): number {
    return this.stages.dispatcher.queued;
  }

  get unconsumed(): number {
    return this.streams.unconsumed;
  }

  get size(): number {
    return this.stages.crew.size;
  }

  idle(): Promise<void> {
    return lastValueFrom(this.idle$);
  }

  ready(): Promise<void> {
    return this.waiting.ready();
  }

  setLimit(limits: Limit): void {
    const { stages } = this;
    const { crew, dispatcher } = stages;
    if ('rate' in limits) return dispatcher.setRate(limits.rate);
    // Workers that are too many retire first, or the plan would give them more tasks.
    dispatcher.transaction(() => {
      dispatcher.resize(limits.size.max);
      crew.resize(limits.size);
    });
  }

  status(): PoolStatus {
    const { crew, dispatcher } = this.stages;
    const lingering = this.stages.lingering?.count ?? 0;
    const closing = (this.shutdown.state.early ?? this.shutdown.state.cancellation) !== undefined;
    const { lostWorkers } = crew;
    const workers = crew.status();
    const rest = { closing, dropped: this.streams.dropped, lostWorkers, lingering, workers };
    const counts = statusOf(this.phase, dispatcher, (feed) => this.streams.total(feed), rest);
    const { durations } = this;
    const each = [...countsBySolver(dispatcher, this.solverNames)].map(
      ([name, sum]) => [name, { ...sum, ...durations.of(name).read() }] as const,
    );
    const solvers = each.length > 0 && { solvers: Object.fromEntries(each) };
    return withText(this.throughput.read({ ...counts, ...durations.read(), ...solvers }, this.config.now()));
  }

  observe(observer: Observer): () => void {
    return this.stages.observers.add(observer);
  }

  broadcast(message: unknown): void {
    this.stages.crew.broadcast(cloneOption('message', message, this.cloneRules, this.config.serializer));
  }

  setPaused(isPaused: boolean): void {
    if (this.shutdown.state.step !== 'closing') this.stages.dispatcher.setPaused(isPaused);
  }

  /** Learns the solvers from the first worker, and refuses the streams and calls so far that ask for another one. */
  offered(offer: SolverOffer | undefined, values: SerializerOffer): void {
    const { config, stages } = this;
    const misfit = serializerMisfit(config.serializer, values);
    if (misfit) return this.failAll(misfit);
    if (values.isThreadsJs) stages.dispatcher.setDefaultSerializer(registeredSerializer(config.spread));
    if (this.solverNames) return;
    this.solverNames = offer ?? [];
    this.streams.checkSolvers();
    for (const calls of this.calls.streams) {
      const refused = this.refuseSolver(calls.solver);
      if (refused) stages.dispatcher.cancel(calls.id, refused.error);
    }
  }

  private refuseSolver(solver: string | undefined): Ending {
    const error = this.solverNames && solverNameError(solver, this.solverNames);
    return error && { error };
  }

  /** Cancels all tasks with the error, and refuses later ones with it. */
  failAll(error: unknown): void {
    this.shutdown.fail(error);
  }

  /**
   * Updates what depends on the plan state: whether the pool keeps the process alive, the reported phase, and the
   * shutdown.
   */
  changed(): void {
    const { streams, calls, shutdown, waiting } = this;
    this.stages.crew.keepProcessAlive(
      streams.size > 0 || calls.pending > 0 || shutdown.state.step !== 'open' || waiting.isAwaited,
    );
    if (this.changed$.observed) this.changed$.next();
  }
}
