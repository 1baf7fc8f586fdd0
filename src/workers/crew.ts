import type { SchedulerLike } from 'rxjs';
import type { Recycle } from '../base/contract/pool-options.js';
import type { MemberState } from '../base/contract/quorum.js';
import type { SolverOffer } from '../base/contract/solver.js';
import type { LeaseId, WorkerId } from '../base/contract/task.js';
import type { TransferList } from '../base/contract/transfer-list.js';
import type { SerializerOffer } from '../base/wire/serializer-sample.js';
import type { RunningLease } from '../base/wire/shared-lease-state.js';
import type { Revoked } from '../base/wire/task-claims.js';
import type { DownFrame, EncodedError, OutcomesFrame, UpFrame } from '../base/wire/worker-frames.js';
import { AbortedTasks } from './aborted-tasks.js';
import type { CrewSize } from './crew-size.js';
import type { Loss, OpenLink } from './link/link.js';
import { lowLimitWarning, STAGGER, shouldRecycle } from './recycle-policy.js';
import { describeLoss, forcedLoss } from './restart-policy.js';
import { SlotManager } from './slot-manager.js';
import { type CancelTimer, jitterFrom, type StartTimer, timersOf } from './timers.js';
import { WorkerLifecycle } from './worker-lifecycle.js';
import {
  clearServiceTimers,
  isListening,
  newSupervisedWorker,
  noteOutcomes,
  type SupervisedWorker,
  type WorkerSlot,
} from './worker-slot.js';

/** Time between two looks for answers that wait in a worker behind a long task. They are found at the second. */
const COLLECT_MS = 10;
/** Minimum time between two warnings that the crew is short. */
const WARNING_MS = 10_000;
/** How long running tasks may delay the recycling of their worker without a warning. */
const RECYCLE_WARNING_MS = 30_000;

/** Configuration of a crew. */
export interface CrewConfig {
  readonly size: CrewSize;
  /** Number of tasks that a worker runs at once. Default 1. */
  readonly concurrency?: number | undefined;
  /** Maximum number of workers beyond `size.max`. Default 0. */
  readonly spareWorkers?: number | undefined;
  /** Milliseconds that a worker may be idle before it is stopped, if it is not needed. */
  readonly idleTimeout: number;
  readonly stopTimeout: number;
  readonly recycle: Recycle;
  readonly open: OpenLink;
  readonly clock: SchedulerLike;
  /**
   * Timers that do not keep the process alive, for workers that leave while others stay. Default: the timers of
   * `clock`.
   */
  readonly background?: StartTimer | undefined;
  /**
   * Wraps the timers of worker time limits so that they do not count time in which this thread was blocked. Default: no
   * change.
   */
  readonly fair?: ((timer: StartTimer) => StartTimer) | undefined;
  /** Timers that do not keep the process alive, for the backoff. Default: `background`. */
  readonly backoff?: StartTimer | undefined;
  /** Where the jitter begins, from 0 to 1. Default 0, so that tests in virtual time repeat. */
  readonly seed?: number | undefined;
  /** The crew serves one run: if `setup` fails before any worker was ready, it gives up. */
  readonly isOneOff?: boolean | undefined;
  warn?(message: string): void;
}

/** A time in which no worker takes tasks, and none can be started. */
export interface Outage {
  /** The latest failure. */
  readonly loss: Loss;
  /** When it began, by the clock of the crew. Workers that came and failed again in between do not count. */
  readonly since: number;
}

/** What the crew reports to the rest of the pool. */
export interface CrewEvents {
  /** A worker is being started, or will be after a delay. */
  joined(id: WorkerId): void;
  /** A worker that has joined is not started after all. */
  startCancelled(id: WorkerId): void;
  /** A worker has said which solvers it has. It gets no task before this returns. */
  offered?(offer: SolverOffer | undefined, values: SerializerOffer): void;
  /** A worker sent a frame: `ready`, outcomes, returned tasks or `stopped`, in the order in which it sent them. */
  frame(id: WorkerId, frame: UpFrame): void;
  /** A worker has a new state as a member of the quorum. It is `stopped` or `lost` only once its thread is gone. */
  state(id: WorkerId, state: MemberState): void;
  /**
   * A worker was lost, or was terminated because of a task. `running` holds the leases that it had begun and not ended.
   */
  lost(id: WorkerId, loss: Loss, running: readonly RunningLease[] | undefined): void;
  /** A worker gets no new tasks. It leaves once it has finished those it has. */
  retiring(id: WorkerId): void;
  /** The thread of a worker is gone. `replaced`: another worker has its slot, or none is needed. */
  workerExited(id: WorkerId, replaced: boolean): void;
  /** An outage has begun or has a new failure; undefined: it is over. The crew keeps trying. */
  outage(outage: Outage | undefined): void;
  /** No worker has ever been ready, and the crew has given up. */
  noWorkersLeft(loss: Loss): void;
}

/** Starts the workers, replaces those that are lost or have served long enough, and stops them at the end. */
export class Crew {
  /** What each new worker is sent first. */
  broadcasts: unknown[] = [];
  private readonly workers = new Map<WorkerId, SupervisedWorker>();
  private nextId = 1;
  private stopping = false;
  private keepsProcessAlive = true;
  /** The loss after which a slot was last down. */
  private lastLoss: Loss | undefined;
  /** That worker was lost while it was idle, so the next one may well run tasks. */
  private wasIdle = false;
  private reportedLoss: Loss | undefined;
  /** A worker has been ready, or has at least come to its `setup` in a crew that can wait for that to work. */
  private mayHeal = false;
  private isClosed = false;
  /** When the user was told that the crew is short; undefined once that is over. */
  private warnedAt: number | undefined;
  private hasWarnedOfLimit = false;
  private hasWarnedOfRecycling = false;
  private readonly jitter: () => number;
  private collectTimer: CancelTimer | undefined;
  private readonly config: CrewConfig;
  private readonly events: CrewEvents;
  private readonly slotManager: SlotManager;
  private readonly lifecycle: WorkerLifecycle;

  constructor(config: CrewConfig, events: CrewEvents) {
    this.config = config;
    this.events = events;
    const { size, recycle, idleTimeout, stopTimeout } = config;
    const timer = timersOf(config.clock);
    const { background = timer, backoff = background, fair = (same) => same, spareWorkers = 0 } = config;
    const now = (): number => config.clock.now();
    const jitter = jitterFrom(config.seed ?? 0);
    this.jitter = jitterFrom(config.seed ?? 0);
    this.slotManager = new SlotManager(
      { size, recycle, timer, background, backoff, now, jitter, idleTimeout, spareWorkers },
      {
        open: (slot) => this.open(slot),
        startCancelled: (id) => this.events.startCancelled(id),
        retire: (worker) => {
          this.watchRecycling(worker, background);
          this.lifecycle.retire(worker);
        },
        admit: ({ id }) => this.events.frame(id, { type: 'ready' }),
      },
    );
    this.lifecycle = new WorkerLifecycle(
      {
        idleTimeout: () => (this.isFixed ? Number.POSITIVE_INFINITY : idleTimeout),
        ageLimit: recycle.afterMs,
        stopTimeout,
        background,
        limit: fair(timer),
        quietLimit: fair(background),
      },
      {
        state: (id, state) => events.state(id, state),
        retiring: (id) => events.retiring(id),
        overdue: () => this.slotManager.retireSurplus(),
        aged: (worker) => this.slotManager.recycleIfDue(worker),
      },
    );
  }

  /** Starts the minimum number of workers, in parallel. */
  start(): void {
    this.slotManager.adjust();
  }

  /** Whether all workers were told to stop. */
  get isStopping(): boolean {
    return this.stopping;
  }

  /** Whether no worker is left and none is about to start. */
  get isEmpty(): boolean {
    return this.workers.size === 0 && !this.slotManager.isAwaiting;
  }

  /** See `Pool.ready`. */
  get isReady(): boolean {
    return this.slotManager.isReady;
  }

  private get isFixed(): boolean {
    const { min, max } = this.slotManager.limits;
    return min === max;
  }

  /** Changes the number of workers. Those that are too many finish their tasks first. */
  resize(size: CrewSize): void {
    const wasFixed = this.isFixed;
    this.slotManager.resize(size);
    if (wasFixed !== this.isFixed) for (const worker of this.workers.values()) this.lifecycle.watchIdle(worker);
  }

  /** Whether a worker is starting or about to start. Slots that are down do not count. */
  get isStarting(): boolean {
    return (
      this.slotManager.isAwaiting ||
      [...this.workers.values()].some(({ phase, slot }) => phase === 'starting' && !slot.isDown)
    );
  }

  /** Sends a frame to a worker. Throws, and sends nothing, if a value in the frame cannot be cloned. */
  send(id: WorkerId, frame: DownFrame, transfer?: TransferList): number {
    const worker = this.workers.get(id);
    if (!worker) return 0;
    const bytes = worker.link.send(frame, transfer);
    worker.aborted?.sent(frame, transfer !== undefined);
    if (frame.type !== 'tasks') return 0;
    worker.inHand += frame.values.length;
    if (worker.link.collect) this.collectLater();
    this.lifecycle.report(worker);
    this.slotManager.recycleIfDue(worker);
    return bytes;
  }

  /** Returns the leases that a worker has begun and not ended, or undefined if they are unknown. */
  running(id: WorkerId): readonly RunningLease[] | undefined {
    return this.workers.get(id)?.link.running();
  }

  /**
   * Like `Link.revokeUnstarted`. Leases that are returned here or in a later `returned` frame no longer count as tasks
   * of the worker.
   */
  revokeUnstarted(id: WorkerId, count: number): Revoked | undefined {
    const worker = this.workers.get(id);
    const leases = worker ? worker.link.revokeUnstarted(count) : [];
    if (worker && leases) this.onRevoked(worker, leases);
    return leases;
  }

  /** Sets how many workers the current tasks could use. Missing workers are started, up to `max`. */
  setWantedWorkers(count: number): void {
    this.slotManager.setWantedWorkers(count);
  }

  /** Starts a worker beyond `max`, unless one is starting. Returns whether one is on its way. */
  addSpare(): boolean {
    if (!this.isStarting) this.slotManager.setHeldWorkers(this.workers.size + 1 - this.slotManager.limits.max, true);
    this.slotManager.setWantedWorkers(this.workers.size + 1);
    this.slotManager.setHeldWorkers(0, false);
    return this.isStarting;
  }

  /**
   * Terminates a worker because of a task that has its outcome already. Once the worker is gone, it is reported as lost
   * and replaced at once.
   */
  terminateWorker(id: WorkerId, reason: string): void {
    const worker = this.workers.get(id);
    if (!worker) return;
    if (isListening(worker)) worker.terminationReason ??= reason;
    void worker.link.terminate();
  }

  /** Gives a worker no new tasks and replaces it. If it `isBroken`, its `teardown` may fail. */
  private recycle(id: WorkerId, isBroken: boolean): void {
    const worker = this.workers.get(id);
    if (!worker) return;
    worker.spoiled = isBroken ? 'broken' : (worker.spoiled ?? 'asked');
    this.slotManager.recycleIfDue(worker);
    this.events.retiring(id);
  }

  /**
   * Sends a message to every worker, including those that start later. Each worker gets all messages, in order, before
   * its `ready` is passed on.
   */
  broadcast(message: unknown): void {
    this.broadcasts.push(message);
    for (const worker of this.workers.values()) {
      if (isListening(worker)) worker.link.send({ type: 'broadcast', message });
    }
  }

  /** Starts no more workers, and cancels the starts that are due. */
  stopReplacing(): void {
    this.isClosed = true;
    this.slotManager.close();
  }

  /** Tells all workers to tear down and leave. A worker that has not left within `stopTimeout` is terminated. */
  stop(abort?: EncodedError): void {
    this.stopping = true;
    this.stopReplacing();
    for (const worker of [...this.workers.values()]) this.lifecycle.requestStop(worker, undefined, abort);
  }

  /** Terminates all workers now. */
  terminate(): void {
    this.stop();
    for (const { link } of [...this.workers.values()]) void link.terminate();
  }

  /** Sets whether the workers keep the process alive. */
  keepProcessAlive(keepsProcessAlive: boolean): void {
    if (keepsProcessAlive === this.keepsProcessAlive) return;
    this.keepsProcessAlive = keepsProcessAlive;
    this.slotManager.keepProcessAlive(keepsProcessAlive);
    for (const { link } of this.workers.values()) link.keepProcessAlive(keepsProcessAlive);
  }

  private collectLater(): void {
    this.collectTimer ??= this.config.background?.(() => {
      this.collectTimer = undefined;
      for (const worker of this.workers.values()) {
        const { id, link, inHand, aborted } = worker;
        if (inHand === 0) continue;
        this.collectLater();
        link.collect?.();
        if (!aborted?.isStuck(() => link.running())) continue;
        worker.aborted = undefined;
        this.terminateWorker(id, 'was ended by force: its task was aborted');
        this.events.retiring(id);
      }
    }, COLLECT_MS);
  }

  /** A worker that waits to be recycled accepts no tasks, so one endless task would silently block all its capacity. */
  private watchRecycling(worker: SupervisedWorker, timer: StartTimer): void {
    const { concurrency = 1, recycle, warn } = this.config;
    if (!warn || concurrency === 1 || !shouldRecycle(recycle, worker)) return;
    worker.recycleTimer ??= timer(() => {
      if (this.hasWarnedOfRecycling) return;
      this.hasWarnedOfRecycling = true;
      warn(
        `worker ${worker.id} has waited ${RECYCLE_WARNING_MS / 1000} s to be recycled, and accepts no new tasks until ` +
          'its running tasks have finished. Set a timeout, or run long tasks in a pool without recycle',
      );
    }, RECYCLE_WARNING_MS);
  }

  private open(slot: WorkerSlot): void {
    const { reservedId } = slot;
    const id = reservedId ?? this.nextId++;
    slot.reservedId = undefined;
    const link = this.config.open(id, {
      frame: (frame) => this.receive(worker, frame),
      lost: (loss) => this.lost(worker, loss),
      exited: () => this.exited(worker),
    });
    const share = this.slotManager.limits.max > 1 ? 1 - STAGGER * this.jitter() : 1;
    const worker = newSupervisedWorker(id, slot, link, share);
    slot.worker = worker;
    this.workers.set(id, worker);
    if (!this.keepsProcessAlive) link.keepProcessAlive(false);
    if (reservedId === undefined) this.events.joined(id);
  }

  /** Lets a worker whose start is delayed join now. */
  private reserve(slot: WorkerSlot): void {
    if (!slot.pendingStart || slot.reservedId !== undefined) return;
    const id = this.nextId++;
    this.events.joined(id);
    // A listener may have stopped the crew.
    if (slot.pendingStart === undefined) this.events.startCancelled(id);
    else slot.reservedId = id;
  }

  private receive(worker: SupervisedWorker, frame: UpFrame): void {
    if (frame.type === 'ready') {
      const warning = !this.hasWarnedOfLimit && frame.memory && lowLimitWarning(this.config.recycle, frame.memory);
      if (warning) this.config.warn?.(warning);
      this.hasWarnedOfLimit ||= !!warning;
      if (frame.ignoresAbort) worker.aborted = new AbortedTasks();
      this.events.offered?.(frame.offer, frame);
      return this.ready(worker);
    }
    if (frame.type === 'outcomes') return this.answered(worker, frame);
    if (frame.type === 'emits') return worker.aborted?.emits(frame.lease);
    if (frame.type === 'spoiled') return this.recycle(worker.id, frame.isBroken);
    if (frame.type === 'returned') this.onRevoked(worker, frame.leases);
    const isExcused = frame.type === 'stopped' && worker.spoiled === 'broken';
    this.events.frame(worker.id, isExcused ? { ...frame, error: undefined } : frame);
    // The tasks that must rest were taken back by now.
    if (frame.type === 'paused') worker.link.send({ type: 'resume' });
  }

  private onRevoked(worker: SupervisedWorker, leases: readonly LeaseId[]): void {
    worker.aborted?.ended(leases, leases.length);
    worker.inHand = Math.max(0, worker.inHand - leases.length);
    this.lifecycle.report(worker);
    this.lifecycle.stopWhenIdle(worker);
  }

  private ready(worker: SupervisedWorker): void {
    // A probe was terminated when the crew closed.
    if (worker.phase !== 'starting' || (this.isClosed && worker.slot.isDown)) return;
    this.mayHeal = true;
    this.lifecycle.ready(worker);
    for (const message of this.broadcasts) worker.link.send({ type: 'broadcast', message });
    this.lifecycle.report(worker);
    // A listener may have stopped the crew.
    if (isListening(worker)) this.slotManager.ready(worker);
    this.review();
  }

  private answered(worker: SupervisedWorker, frame: OutcomesFrame): void {
    noteOutcomes(worker, frame);
    this.events.frame(worker.id, frame);
    this.lifecycle.report(worker);
    this.lifecycle.stopWhenIdle(worker);
    this.slotManager.answered(worker);
  }

  private exited(worker: SupervisedWorker): void {
    if (worker.terminationReason !== undefined && !this.stopping)
      return this.handleLoss(worker, forcedLoss(worker.terminationReason));
    this.remove(worker);
    this.slotManager.left(worker);
    // The next worker joins first, or the quorum would say that all have stopped.
    this.slotManager.adjust();
    this.lifecycle.stopped(worker);
    this.events.workerExited(worker.id, worker.retired);
    this.review();
  }

  private lost(worker: SupervisedWorker, loss: Loss): void {
    // That a probe fails is no news, and no failure of the shutdown.
    if (this.isClosed && worker.slot.isDown) this.exited(worker);
    else if (worker.terminationReason === undefined) this.handleLoss(worker, loss);
    // All workers are leaving, so a forced end is not reported as a loss.
    else if (this.stopping) this.exited(worker);
    else this.handleLoss(worker, forcedLoss(worker.terminationReason, loss));
  }

  private handleLoss(worker: SupervisedWorker, loss: Loss): void {
    // If a message could not be read, the task to blame may have ended, or never begun.
    const running = loss.isUnreadable ? undefined : worker.link.running();
    this.remove(worker);
    // Update the slot first: a listener that is told of the loss may stop the whole crew.
    const { clock, isOneOff } = this.config;
    this.mayHeal ||= !isOneOff && !loss.atLoad;
    if (clock.now() - (this.warnedAt ?? 0) > WARNING_MS && this.slotManager.isSound) this.warnedAt = undefined;
    if (!this.slotManager.lost(worker, loss, running)) {
      this.lastLoss = loss;
      this.wasIdle = !loss.atStart && worker.inHand === 0;
    }
    // Report the loss and the next worker before the state: with the last member's state the whole pool may end.
    this.events.lost(worker.id, loss, running);
    this.reserve(worker.slot);
    this.slotManager.adjust();
    this.lifecycle.lost(worker);
    this.events.workerExited(worker.id, !this.stopping);
    this.review();
  }

  /** Warns of slots that are down, and reports an outage or its end. */
  private review(): void {
    const { lastLoss: loss, slotManager, config } = this;
    if (!loss || this.isClosed) return;
    const { down, isOut } = slotManager;
    if (!this.mayHeal) {
      if (!isOut) return;
      this.stopReplacing();
      return this.events.noWorkersLeft(loss);
    }
    if (down.length > 0 && this.warnedAt === undefined) {
      this.warnedAt = config.clock.now();
      config.warn?.(`the pool is short of workers, and keeps trying to start them: the last one ${describeLoss(loss)}`);
    }
    const blocking = isOut && !this.wasIdle ? loss : undefined;
    if (blocking === this.reportedLoss) return;
    this.reportedLoss = blocking;
    this.events.outage(blocking && { loss, since: Math.max(...down.map(({ downSince }) => downSince)) });
  }

  private remove(worker: SupervisedWorker): void {
    this.workers.delete(worker.id);
    clearServiceTimers(worker);
    worker.stopTimer?.();
    worker.stopTimer = undefined;
    if (this.workers.size > 0) return;
    this.collectTimer?.();
    this.collectTimer = undefined;
  }
}
