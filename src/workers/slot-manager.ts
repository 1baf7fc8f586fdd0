import type { Recycle } from '../base/contract/pool-options.js';
import type { WorkerId } from '../base/contract/task.js';
import type { RunningLease } from '../base/wire/shared-lease-state.js';
import { type CrewSize, growth, surplus, targetSize } from './crew-size.js';
import type { Loss } from './link/link.js';
import { shouldRecycle } from './recycle-policy.js';
import { isOwnFault, MAX_FAILURES, restartDelay, STABLE_MS } from './restart-policy.js';
import type { CancelTimer, StartTimer } from './timers.js';
import {
  cancelSlotTimers,
  countSlots,
  emptySlot,
  isSteady,
  type SupervisedWorker,
  type WorkerSlot,
} from './worker-slot.js';

/** Time between two looks for spare workers if `idleTimeout` is `Infinity`. They must leave, because they are beyond `size`. */
const SPARE_REVIEW_MS = 10_000;

export interface SlotManagerConfig {
  readonly size: CrewSize;
  readonly spareWorkers: number;
  /** Milliseconds between two looks for spare workers that are no longer needed. */
  readonly idleTimeout: number;
  readonly recycle: Recycle;
  readonly timer: StartTimer;
  /** Timers that do not keep the process alive. */
  readonly background: StartTimer;
  /** The same for the wait between two probes. */
  readonly backoff: StartTimer;
  now(): number;
  /** Returns a number from 0 to 1. */
  jitter(): number;
}

/** What the slot manager lets the crew do. */
export interface SlotActions {
  /** Starts a worker in an empty slot. */
  open(slot: WorkerSlot): void;
  /** Reports that the worker with a reserved id is not started after all. */
  startCancelled(id: WorkerId): void;
  /** Gives a worker no new tasks, and stops it once it has finished those it has. */
  retire(worker: SupervisedWorker): void;
  /** Lets a ready worker receive tasks. */
  admit(worker: SupervisedWorker): void;
}

/**
 * Manages the slots of a crew: adds and removes slots, fills empty ones, and replaces workers that have served long
 * enough.
 *
 * Slots that are down work like a circuit breaker (Nygard, "Release It!"): one of them at a time starts a worker, the
 * probe. When that is ready, all are filled again.
 */
export class SlotManager {
  /** The size that the user has asked for. */
  limits: CrewSize;
  private readonly slots = new Set<WorkerSlot>();
  /** That size, with the spare workers that are allowed now. */
  private size: CrewSize;
  private wanted = 0;
  private target: number;
  /** Number of workers that wait for a consumer: now, and at most since the last review of the spare ones. */
  private readonly held = { now: 0, peak: 0 };
  private spareTimer: CancelTimer | undefined;
  private nextProbe: { readonly at: number; readonly cancel: CancelTimer } | undefined;
  private keepsProcessAlive = true;
  private closed = false;
  private readonly config: SlotManagerConfig;
  private readonly actions: SlotActions;

  constructor(config: SlotManagerConfig, actions: SlotActions) {
    this.config = config;
    this.actions = actions;
    this.size = this.limits = config.size;
    this.target = config.size.min;
  }

  /** Whether a worker is about to start in an empty slot. */
  get isAwaiting(): boolean {
    for (const { pendingStart } of this.slots) if (pendingStart) return true;
    return false;
  }

  /** The slots that are down. */
  get down(): WorkerSlot[] {
    return [...this.slots].filter(({ isDown }) => isDown);
  }

  /** Whether there are slots, and all of them are down. */
  get isOut(): boolean {
    for (const { isDown } of this.slots) if (!isDown) return false;
    return this.slots.size > 0;
  }

  /** Whether the minimum number of workers is ready, not counting the slots that are down, unless all are. */
  get isReady(): boolean {
    return !this.isOut && this.serving >= Math.min(this.limits.min, this.slots.size - this.down.length);
  }

  /** Whether no slot has a row of failures that has taken it down. */
  get isSound(): boolean {
    return [...this.slots].every(({ failures }) => failures < MAX_FAILURES);
  }

  resize(size: CrewSize): void {
    const spares = this.size.max - this.limits.max;
    this.limits = size;
    this.allowSpares(spares);
  }

  /** Sets whether the wait for the next probe keeps the process alive. */
  keepProcessAlive(keepsProcessAlive: boolean): void {
    this.keepsProcessAlive = keepsProcessAlive;
    if (this.nextProbe) this.armProbe(this.nextProbe.at);
  }

  /** Sets how many workers the current tasks could use. */
  setWantedWorkers(count: number): void {
    this.wanted = count;
    const target = targetSize(this.size, count);
    if (target === this.target) return;
    this.target = target;
    this.adjust();
  }

  /** See `Crew.setHeldWorkers`. */
  setHeldWorkers(count: number, isStarving: boolean): boolean {
    const { held, config, limits } = this;
    held.now = count;
    held.peak = Math.max(held.peak, count);
    const spares = Math.min(count, config.spareWorkers);
    if (isStarving && limits.max + spares > this.size.max) this.allowSpares(spares);
    return count >= this.slots.size - this.down.length;
  }

  /** Starts missing workers, and retires workers that have been idle too long and are not needed. */
  adjust(): void {
    this.trim();
    while (!this.closed && !this.isOut && growth(this.size, this.target, countSlots(this.slots)) > 0) {
      const slot = emptySlot();
      this.slots.add(slot);
      this.actions.open(slot);
    }
    this.retireSurplus();
  }

  /** From now on, no worker is started, replaced or retired. */
  close(): void {
    this.closed = true;
    this.spareTimer?.();
    this.cancelProbe();
    for (const slot of this.slots) this.cancelStart(slot);
    // No task waits for a probe, and its setup may hang.
    for (const { worker } of this.down) void worker?.link.terminate();
  }

  /** Called when a worker is ready. */
  ready(worker: SupervisedWorker): void {
    const { slot } = worker;
    if (slot.isDown) this.revive();
    if (slot.failures > 0) this.expireFailures(worker);
    // A listener may have stopped the crew.
    if (worker.phase !== 'ready') return;
    if (this.excess > 0) this.actions.retire(worker);
    else this.actions.admit(worker);
  }

  /** Called when a worker has sent outcomes, which proves that its slot works. */
  answered(worker: SupervisedWorker): void {
    worker.slot.failures = 0;
    this.recycleIfDue(worker);
  }

  /** Retires a worker that has reached a recycling limit. Once it has exited, `adjust` starts another if one is needed. */
  recycleIfDue(worker: SupervisedWorker): void {
    if (!this.closed && isSteady(worker) && shouldRecycle(this.config.recycle, worker)) this.retire(worker);
  }

  /** Retires idle workers that are not needed, those in the newest slots first. */
  retireSurplus(): void {
    for (const { worker } of [...this.slots].reverse()) {
      if (this.closed || this.surplus === 0) return;
      if (worker?.idledOut && isSteady(worker)) this.actions.retire(worker);
    }
  }

  /** Called when a worker has left as it was told. */
  left({ slot }: SupervisedWorker): void {
    slot.worker = undefined;
    this.drop(slot);
  }

  /** Called when a worker was lost. Returns false if its slot is down. */
  lost(worker: SupervisedWorker, loss: Loss, running: readonly RunningLease[] | undefined): boolean {
    const { slot } = worker;
    slot.worker = undefined;
    slot.failures = isOwnFault(loss, running, worker.inHand) ? slot.failures + 1 : 0;
    if (slot.failures === MAX_FAILURES) slot.downSince = this.config.now();
    // A slot whose worker has failed with tasks waiting must keep its count, or such workers would be started for ever.
    return this.refillLostSlot(slot, worker.retired && (slot.failures === 0 || worker.inHand === 0));
  }

  /** Lets the crew have so many workers beyond `max`. */
  private allowSpares(count: number): void {
    const { background, idleTimeout } = this.config;
    if (this.closed) return;
    this.size = { min: this.limits.min, max: this.limits.max + count };
    this.target = targetSize(this.size, this.wanted);
    this.spareTimer?.();
    this.held.peak = this.held.now;
    const review = (): void => this.allowSpares(Math.min(count, this.held.peak));
    const reviewMs = Number.isFinite(idleTimeout) ? idleTimeout : SPARE_REVIEW_MS;
    this.spareTimer = count > 0 ? background(review, reviewMs) : undefined;
    this.adjust();
  }

  /**
   * Removes slots beyond `max`: empty ones first, then those whose workers are least busy. Workers that are starting
   * are checked when they are ready.
   */
  private trim(): void {
    if (this.closed || this.slots.size <= this.size.max) return;
    for (const slot of [...this.down, ...this.slots])
      if (!slot.worker && countSlots(this.slots).filled > this.size.max) this.drop(slot);
    const steady = [...this.slots].flatMap(({ worker }) => (worker && isSteady(worker) ? [worker] : []));
    steady.sort((a, b) => a.inHand - b.inHand || b.id - a.id);
    for (const worker of steady) if (this.excess > 0 && isSteady(worker)) this.retire(worker);
  }

  /** Number of slots whose worker is ready and is to stay. */
  private get serving(): number {
    let count = 0;
    for (const { worker } of this.slots) if (worker?.phase === 'ready') count++;
    return count;
  }

  private get excess(): number {
    return this.serving - this.size.max;
  }

  private get surplus(): number {
    return surplus(this.target, countSlots(this.slots));
  }

  private refillLostSlot(slot: WorkerSlot, wasRetired: boolean): boolean {
    cancelSlotTimers(slot);
    if (this.closed) return true;
    if (wasRetired) {
      this.slots.delete(slot);
    } else if (slot.failures < MAX_FAILURES) {
      slot.pendingStart = this.config.timer(() => this.refill(slot), restartDelay(slot.failures));
    } else {
      slot.isDown = true;
      this.scheduleProbe();
      return false;
    }
    return true;
  }

  private retire(worker: SupervisedWorker): void {
    cancelSlotTimers(worker.slot);
    this.actions.retire(worker);
  }

  private refill(slot: WorkerSlot): void {
    slot.pendingStart = undefined;
    // The other slots may have enough workers by now.
    if (!this.closed && countSlots(this.slots).filled < this.target) this.actions.open(slot);
    else this.drop(slot);
  }

  /** Removes a slot that has no worker. */
  private drop(slot: WorkerSlot): void {
    this.slots.delete(slot);
    this.cancelStart(slot);
  }

  private scheduleProbe(): void {
    const { down, config } = this;
    if (this.nextProbe || down.some(({ worker }) => worker)) return;
    this.armProbe(config.now() + restartDelay((down[0] as WorkerSlot).failures, config.jitter()));
  }

  private armProbe(at: number): void {
    const { timer, backoff, now } = this.config;
    this.cancelProbe();
    const start = this.keepsProcessAlive ? timer : backoff;
    this.nextProbe = { at, cancel: start(() => this.probe(), Math.max(0, at - now())) };
  }

  private cancelProbe(): void {
    this.nextProbe?.cancel();
    this.nextProbe = undefined;
  }

  private probe(): void {
    this.nextProbe = undefined;
    // The last slot stays even if no task needs it: only a probe can end an outage.
    for (const slot of this.down.reverse()) if (this.slots.size > 1 && this.surplus > 0) this.drop(slot);
    const [slot] = this.down;
    if (slot) this.actions.open(slot);
  }

  /** Fills the slots that are down. They keep their counts, so one more failure takes each down again. */
  private revive(): void {
    for (const slot of this.down) {
      slot.isDown = false;
      if (!slot.worker) this.refill(slot);
    }
    this.adjust();
  }

  /** A worker that holds tasks proves itself by an answer instead: it may be one that never begins them. */
  private expireFailures(worker: SupervisedWorker): void {
    const { slot } = worker;
    slot.pendingExpiry?.();
    slot.pendingExpiry = this.config.backoff(() => {
      if (worker.inHand === 0) slot.failures = 0;
    }, STABLE_MS);
  }

  private cancelStart(slot: WorkerSlot): void {
    const { reservedId } = slot;
    cancelSlotTimers(slot);
    slot.reservedId = undefined;
    if (reservedId !== undefined) this.actions.startCancelled(reservedId);
  }
}
