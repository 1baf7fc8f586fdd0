import { audit, first, Observable, Subject, share, startWith } from 'rxjs';
import { registeredSerializer } from '#inline';
import { captureContext, channels, timeSlicer } from '#platform';
import { cloneOption } from '../base/protocol/clone-option.js';
import { serializerMismatch } from '../base/protocol/serializer-sample.js';
import type { Phase, PoolStatus } from '../base/types/pool-status.js';
import { ObserverHub } from '../dispatch/observer-hub.js';
import { wallClock } from '../platform/clocks.js';
import { eventLoopOf } from '../platform/event-loop.js';
import { Members } from '../quorum/members.js';
import type { ReadyFrame } from '../workers/pool-worker.js';
import { cloneRulesOf, workerName } from './link-factory.js';
import { TaskDurations, ThroughputMeter } from './metrics.js';
import { type Limit, solverNameError } from './options/check-options.js';
import type { PoolConfig, PoolContext, PoolParts } from './pool-types.js';
import { WaitingForWorkers } from './readiness.js';
import { Shutdown } from './shutdown.js';
import { countTasks, expectedTotal, solverStatuses, withText } from './status.js';
import { createTopology } from './topology.js';
import { connectWorkers } from './worker-events.js';

/** A running pool: the components of `topology.ts`, with the controls and the status that the public classes expose. */
export class PoolEngine {
  readonly parts: PoolParts;
  readonly shutdown: Shutdown;
  readonly waiting: WaitingForWorkers;
  readonly changed$: Subject<void> = new Subject();
  /** Emits each phase once the components have acted on it, for example after a failure has cancelled the tasks. */
  readonly phase$: Observable<Phase>;
  /** Emits and completes when no stream is open, no call is pending and no worker holds a task. */
  readonly idle$: Observable<void> = this.changed$.pipe(
    startWith(undefined),
    first(() => !this.hasWork && !this.parts.dispatcher.hasLeases),
    share(),
  );
  /** Task durations are measured while this has a subscriber. */
  readonly measuring$: Observable<never> = new Observable<never>(() => this.parts.observers.add(this.durations)).pipe(
    share(),
  );
  private readonly durations = new TaskDurations();
  private readonly throughput: ThroughputMeter;
  /** Unknown until the first worker is ready. */
  private solverNames: readonly string[] | undefined;

  /** Starts the workers. */
  constructor(config: PoolConfig) {
    const { options, clock, links } = config;
    const context = this.createContext(config);
    this.parts = { ...context, ...createTopology(context) };
    this.shutdown = new Shutdown(this.parts);
    this.waiting = new WaitingForWorkers(this.parts);
    this.throughput = new ThroughputMeter(clock.now(), options.concurrencyPerWorker);
    this.phase$ = this.shutdown.phase$.pipe(audit(() => this.changed$));

    const { observers, workers, dispatcher } = this.parts;
    if (channels) observers.add(channels(workerName(config.worker), captureContext()));
    this.phase$.subscribe((phase) => observers.phase(phase));
    links.lingering?.connect(context, workers, (id) => dispatcher.holdsKeys(id));

    connectWorkers(this.parts, this.shutdown, (frame) => this.checkWorker(frame));
    context.changed();
  }

  get phase(): Phase {
    return this.shutdown.phase;
  }

  get hasStopped(): boolean {
    return this.shutdown.state.step === 'stopped';
  }

  status(): PoolStatus {
    const { workers, dispatcher, streams, links, clock } = this.parts;
    const { early, cancellation } = this.shutdown.state;
    const counts = countTasks(dispatcher);
    const status = {
      phase: this.phase,
      paused: dispatcher.isPaused,
      concurrency: dispatcher.slots,
      ...counts,
      total: expectedTotal(this.parts, counts),
      closing: (early ?? cancellation) !== undefined,
      dropped: streams.dropped,
      lostWorkers: workers.lostWorkers,
      lingering: links.lingering?.count ?? 0,
      workers: workers.status(),
      ...this.durations.read(),
      ...solverStatuses(this.parts, this.durations),
    };
    return withText(this.throughput.read(status, clock.now()));
  }

  setLimit(limit: Limit): void {
    const { workers, dispatcher } = this.parts;
    if ('rate' in limit) return dispatcher.setRate(limit.rate);
    // One transaction, so that excess workers retire before they can be given more tasks.
    dispatcher.transaction(() => {
      dispatcher.resize(limit.size.max);
      workers.resize(limit.size);
    });
  }

  setPaused(isPaused: boolean): void {
    const { step } = this.shutdown.state;
    if (step === 'open' || step === 'finishing') this.parts.dispatcher.setPaused(isPaused);
  }

  broadcast(message: unknown): void {
    const { workers, options } = this.parts;
    workers.broadcast(cloneOption('message', message, cloneRulesOf(options), options.serializer));
  }

  private get hasWork(): boolean {
    return this.parts.calls.pending > 0 || this.parts.streams.size > 0;
  }

  private createContext(config: PoolConfig): PoolContext {
    const { startTimeout, stopTimeout, cloneWarning, serializer } = config.options;
    const eventLoop = config.clock === wallClock ? undefined : eventLoopOf(config.clock);
    return {
      ...config,
      sourceOptions: { startTimeout, stopTimeout, cloneWarning, serializer, clock: config.clock, eventLoop },
      slicer: config.clock === wallClock ? timeSlicer : undefined,
      observers: new ObserverHub(),
      members: new Members(),
      changed$: this.changed$,
      changed: () => {
        this.parts.workers.keepProcessAlive(
          this.hasWork || this.shutdown.state.step !== 'open' || this.waiting.isAwaited,
        );
        if (this.changed$.observed) this.changed$.next();
      },
      rejection: () => this.shutdown.rejection(),
      checkSolver: (name) => {
        const error = this.solverNames && solverNameError(name, this.solverNames);
        return error && { error };
      },
    };
  }

  /** Checks the serializer of a worker. The first worker also reveals which solver names are valid. */
  private checkWorker(frame: ReadyFrame): void {
    const { options, dispatcher, streams, calls } = this.parts;
    const mismatch = serializerMismatch(options.serializer, frame);
    if (mismatch) return this.shutdown.fail(mismatch);
    if (frame.isThreadsJs) dispatcher.setDefaultSerializer(registeredSerializer(options.spread));
    if (this.solverNames || frame.hasUnknownSolvers) return;
    this.solverNames = frame.solverNames ?? [];
    streams.checkSolvers();
    calls.checkSolvers();
  }
}
