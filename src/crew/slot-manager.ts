import type { Recycle } from '../base/contract/pool-options.js';
import type { WorkerId } from '../base/contract/task.js';
import type { RunningLease } from '../base/wire/shared-lease-state.js';
import { type CrewSize, growth, surplus, targetSize } from './crew-size.js';
import type { Loss } from './link/link.js';
import { hasRunAllTasks, recycleRetryDelay, shouldRecycle } from './recycle-policy.js';
import { isOwnFault, replacement } from './restart-policy.js';
import type { CancelTimer, StartTimer } from './timers.js';
import {
  cancelSlotTimers,
  countSlots,
  emptySlot,
  isSteady,
  type SupervisedWorker,
  type WorkerSlot,
} from './worker-slot.js';

export interface SlotManagerConfig {
  readonly size: CrewSize;
  readonly spareWorkers: number;
  /** Milliseconds between two looks for spare workers that are no longer needed. */
  readonly idleTimeout: number;
  /** Number of tasks that one worker runs at a time. */
  readonly concurrency: number;
  readonly recycle: Recycle;
  readonly timer: StartTimer;
  /** Timers that do not keep the process alive. */
  readonly background: StartTimer;
}

/** What the slot manager lets the crew do. */
export interface SlotActions {
  /** Starts a worker in an empty slot, or a replacement beside the worker that is there. */
  open(slot: WorkerSlot, as: 'worker' | 'replacement'): void;
  /** Reports that the worker with a reserved id is not started after all. */
  startCancelled(id: WorkerId): void;
  /** Gives a worker no new tasks, and stops it once it has finished those it has. */
  retire(worker: SupervisedWorker): void;
  /** Lets a ready worker receive tasks. */
  admit(worker: SupervisedWorker): void;
  /** Reports that a replacement was lost before it took its slot. */
  replacementLost(worker: SupervisedWorker, loss: Loss): void;
}

/**
 * Manages the slots of a crew: adds and removes slots, fills empty ones, and replaces workers that have served long
 * enough.
 */
export class SlotManager {
  private readonly slots = new Set<WorkerSlot>();
  /** The configured size, with the spare workers that are allowed now. */
  private size: CrewSize;
  private wanted = 0;
  private target: number;
  /** Number of workers that wait for a consumer: now, and at most since the last review of the spare ones. */
  private readonly held = { now: 0, peak: 0 };
  private spareTimer: CancelTimer | undefined;
  private closed = false;
  private readonly config: SlotManagerConfig;
  private readonly actions: SlotActions;

  constructor(config: SlotManagerConfig, actions: SlotActions) {
    this.config = config;
    this.actions = actions;
    this.size = config.size;
    this.target = config.size.min;
  }

  /** Whether a worker is about to start in an empty slot. */
  get isAwaiting(): boolean {
    for (const { pendingStart } of this.slots) if (pendingStart) return true;
    return false;
  }

  /** Whether there are as many slots as allowed and all of them were given up. */
  get isGivenUp(): boolean {
    for (const { givenUp } of this.slots) if (!givenUp) return false;
    return this.slots.size >= this.config.size.max;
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
    const { held, config } = this;
    held.now = count;
    held.peak = Math.max(held.peak, count);
    const spares = Math.min(count, config.spareWorkers);
    if (isStarving && config.size.max + spares > this.size.max) this.allowSpares(spares);
    let workers = 0;
    for (const { givenUp, predecessor } of this.slots) workers += Number(!givenUp) + Number(predecessor !== undefined);
    return count >= workers;
  }

  /** Starts missing workers, and retires workers that have been idle too long and are not needed. */
  adjust(): void {
    while (!this.closed && growth(this.size, this.target, countSlots(this.slots)) > 0) {
      const slot = emptySlot();
      this.slots.add(slot);
      this.actions.open(slot, 'worker');
    }
    this.retireSurplus();
  }

  /** From now on, no worker is started, replaced or retired. */
  close(): void {
    this.closed = true;
    this.spareTimer?.();
    for (const slot of this.slots) this.cancelStart(slot);
  }

  /**
   * Called when a worker is ready. If it is a replacement, the old worker retires, and the new one takes the slot as
   * soon as there is room.
   */
  ready(worker: SupervisedWorker): void {
    const { slot } = worker;
    if (slot.replacement !== worker) return this.actions.admit(worker);
    slot.failedReplacements = 0;
    if (slot.worker) this.actions.retire(slot.worker);
    this.handOverSlot(slot);
  }

  /** Called when a worker has sent outcomes, which proves that its slot works. */
  answered(worker: SupervisedWorker): void {
    if (worker.slot.worker === worker) worker.slot.failures = 0;
    this.loadChanged(worker);
  }

  /** Called when the number of unanswered tasks of a worker has changed. */
  loadChanged(worker: SupervisedWorker): void {
    if (worker.retired) this.handOverSlot(worker.slot);
    else this.recycleIfDue(worker);
  }

  /** Replaces a worker if it has served long enough. */
  recycleIfDue(worker: SupervisedWorker): void {
    const { slot } = worker;
    const { recycle } = this.config;
    // Only one extra worker per slot: the predecessor must be gone before the next replacement starts.
    if (this.closed || slot.predecessor || !isSteady(worker) || !shouldRecycle(recycle, worker)) return;
    // Do not replace a worker that is not needed: the new one would never be idle long enough to leave.
    const isUnwanted = worker.inHand === 0 && this.surplus > 0;
    // If a replacement has failed and the worker may run no more tasks, it only takes up room for a new one.
    const isExhausted = slot.pendingRecycle !== undefined && hasRunAllTasks(recycle, worker);
    // A slot that always has a replacement would never be given up.
    const isFailing = slot.failures > 1;
    if (recycle.overlap === false || isUnwanted || isExhausted || isFailing) this.retireWithoutReplacement(worker);
    else if (!slot.pendingRecycle) this.actions.open(slot, 'replacement');
  }

  /** Retires idle workers that are not needed, those in the newest slots first. */
  retireSurplus(): void {
    for (const { worker } of [...this.slots].reverse()) {
      if (this.closed || this.surplus === 0) return;
      if (worker?.idledOut && isSteady(worker)) this.actions.retire(worker);
    }
  }

  /** Called when a worker has left as it was told. */
  left(worker: SupervisedWorker): void {
    const { slot } = worker;
    this.clearPredecessor(worker);
    if (slot.replacement === worker) slot.replacement = undefined;
    if (slot.worker !== worker) return;
    slot.worker = undefined;
    cancelSlotTimers(slot);
    if (!this.promote(slot)) this.slots.delete(slot);
  }

  /** Called when a worker was lost. Returns false if its slot is given up. */
  lost(worker: SupervisedWorker, loss: Loss, running: readonly RunningLease[] | undefined): boolean {
    const { slot } = worker;
    this.clearPredecessor(worker);
    if (slot.replacement === worker) {
      slot.replacement = undefined;
      if (!this.closed) this.actions.replacementLost(worker, loss);
      this.retryReplacement(slot);
    } else if (slot.worker === worker) {
      slot.worker = undefined;
      slot.failures = isOwnFault(loss, running, worker.inHand) ? slot.failures + 1 : 0;
      // A slot whose worker has failed with tasks waiting must keep its count, or such workers would be started for ever.
      return this.refillLostSlot(slot, worker.retired && (slot.failures === 0 || worker.inHand === 0));
    }
    return true;
  }

  /** Lets the crew have so many workers beyond `max`, and retires the least busy of those that are too many. */
  private allowSpares(count: number): void {
    const { size, background, idleTimeout } = this.config;
    if (this.closed) return;
    this.size = { min: size.min, max: size.max + count };
    const steady = [...this.slots].flatMap(({ worker }) => (worker && isSteady(worker) ? [worker] : []));
    const excess = Math.max(0, countSlots(this.slots).filled - this.size.max);
    this.target = targetSize(this.size, this.wanted);
    this.spareTimer?.();
    this.held.peak = this.held.now;
    const review = (): void => this.allowSpares(Math.min(count, this.held.peak));
    this.spareTimer = count + excess > 0 ? background(review, idleTimeout) : undefined;
    steady.sort((a, b) => a.inHand - b.inHand || b.id - a.id);
    for (const worker of steady.slice(0, excess)) this.actions.retire(worker);
    this.adjust();
  }

  private get surplus(): number {
    return surplus(this.target, countSlots(this.slots));
  }

  private refillLostSlot(slot: WorkerSlot, wasRetired: boolean): boolean {
    cancelSlotTimers(slot);
    if (this.closed || this.promote(slot)) return true;
    const next = replacement(slot.failures);
    if (wasRetired) {
      this.slots.delete(slot);
    } else if (next.kind === 'start') {
      slot.pendingStart = this.config.timer(() => this.refill(slot), next.afterMs);
    } else {
      slot.givenUp = true;
      return false;
    }
    return true;
  }

  /** Moves the replacement into the slot. Returns false if there is none. */
  private promote(slot: WorkerSlot): boolean {
    const { replacement: next } = slot;
    slot.worker = next;
    slot.replacement = undefined;
    if (next?.phase === 'ready') this.actions.admit(next);
    return next !== undefined;
  }

  /**
   * Gives the slot to its replacement, if that is ready and the old worker has fewer tasks than it may run at a time.
   */
  private handOverSlot(slot: WorkerSlot): void {
    const { worker, replacement: next } = slot;
    if (this.closed || next?.phase !== 'ready' || (worker && worker.inHand >= this.config.concurrency)) return;
    slot.predecessor = worker;
    this.promote(slot);
  }

  /** Retires a worker without a replacement. If a worker is missing after that, it is started then. */
  private retireWithoutReplacement(worker: SupervisedWorker): void {
    cancelSlotTimers(worker.slot);
    this.actions.retire(worker);
  }

  /** Called when a worker is gone. If it was the predecessor in its slot, the present worker may be replaced now. */
  private clearPredecessor({ slot, id }: SupervisedWorker): void {
    if (slot.predecessor?.id !== id) return;
    slot.predecessor = undefined;
    if (slot.worker) this.recycleIfDue(slot.worker);
  }

  private refill(slot: WorkerSlot): void {
    slot.pendingStart = undefined;
    // The other slots may have enough workers by now.
    if (countSlots(this.slots).filled < this.target) return this.actions.open(slot, 'worker');
    this.slots.delete(slot);
    this.cancelStart(slot);
  }

  private cancelStart(slot: WorkerSlot): void {
    const { reservedId } = slot;
    cancelSlotTimers(slot);
    slot.reservedId = undefined;
    if (reservedId !== undefined) this.actions.startCancelled(reservedId);
  }

  private retryReplacement(slot: WorkerSlot): void {
    slot.failedReplacements++;
    const { worker } = slot;
    if (this.closed || !worker || worker.retired) return;
    slot.pendingRecycle = this.config.background(() => {
      slot.pendingRecycle = undefined;
      if (slot.worker) this.recycleIfDue(slot.worker);
    }, recycleRetryDelay(slot.failedReplacements));
    this.recycleIfDue(worker);
  }
}
