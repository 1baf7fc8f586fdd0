import { SmallSet } from '../../../base/collections/small-set.js';
import type { WorkerId } from '../../../base/contract/task.js';
import { RETRY_PATIENCE_MS } from '../../../pool/extension.js';
import type { Batch, HostWorker, Slot, Tenant } from './host-model.js';

/** A free worker is kept for a controller for at most this time, and this share of the turn that would begin instead. */
const ANTICIPATION_MS = 20;
const ANTICIPATION_SHARE = 0.2;
/** A batch is meant to take a few milliseconds. After this time it must make way for a controller that waits. */
const TIME_SLICE_MS = 50;

export interface SlotSchedulerConfig {
  /** Number of slots that one worker serves at a time, and all of them together. */
  readonly concurrency: number;
  readonly slots: number;
  now(): number;
  /** Whether a worker is on its way. */
  isStarting(): boolean;
  /** Has `assign` called at that time. */
  assignAt(at: number): void;
  /** Hands a batch to a worker. */
  start(batch: Batch, worker: HostWorker): void;
}

/**
 * Decides which slot gets which worker. If slots wait, the next worker goes to the controller that has the fewest, and
 * among those to the one that has had the least of their time.
 */
export class SlotScheduler {
  readonly workers: Map<WorkerId, HostWorker> = new Map();
  /** Slots that have tasks. */
  readonly active: SmallSet<Slot> = new SmallSet();
  /** Tenants with slots that wait. */
  private readonly contenders = new SmallSet<Tenant>();
  private readonly config: SlotSchedulerConfig;
  /** Tenants that have given up a worker while slots waited, and when. Their next tasks may be on the way. */
  private readonly expected = new Map<Tenant, number>();
  private readonly lastTurnMs = new WeakMap<Tenant, number>();
  private bound = 0;
  /** The slot whose task has the host for itself. */
  private exclusive: Slot | undefined;
  /** Charge of the tenant that was served last. An idle tenant saves up nothing below it. */
  private levelMs = 0;
  private nextReviewAt = 0;

  constructor(config: SlotSchedulerConfig) {
    this.config = config;
  }

  get isContended(): boolean {
    return this.contenders.size > 0;
  }

  /** Call this when the batches of a slot have changed, and `assign` afterwards. */
  update(slot: Slot): void {
    const { tenant, queued, started } = slot;
    if (slot.worker && started.size === 0) this.unbind(slot, slot.worker);
    const isActive = queued.length + started.size > 0;
    if (isActive && tenant.active.size === 0) tenant.chargedMs = Math.max(tenant.chargedMs, this.levelMs);
    include(this.active, slot, isActive);
    include(tenant.active, slot, isActive);
    include(tenant.waiting, slot, !slot.worker && queued[0]?.mayStart === true);
    include(this.contenders, tenant, tenant.waiting.size > 0);
    // A slot keeps its worker for further batches only while nobody else wants one.
    const [next] = queued;
    if (
      next?.mayStart &&
      slot.worker &&
      takesTasks(slot.worker) &&
      !this.isContended &&
      !this.avoided(next)?.includes(slot.worker.id)
    )
      this.start(slot, slot.worker);
  }

  /** Gives a slot to another tenant. */
  move(slot: Slot, to: Tenant): void {
    const { tenant } = slot;
    tenant.active.delete(slot);
    tenant.waiting.delete(slot);
    include(this.contenders, tenant, tenant.waiting.size > 0);
    slot.tenant = to;
    this.update(slot);
  }

  assign(): void {
    while (this.isContended && !this.exclusive && this.bound < this.config.slots) {
      const tenant = this.nextTenant();
      const slot = this.nextSlot(tenant);
      const batch = slot.queued[0] as Batch;
      const { alone } = batch.message;
      const worker = alone === 'host' && this.bound > 0 ? undefined : this.workerFor(slot, alone !== undefined);
      if (!worker || this.isKeptFrom(tenant)) return;
      if (alone === 'host' && batch.notice !== 'confirmed') return tenant.giveNotice(batch);
      if (alone === 'host') this.exclusive = slot;
      this.levelMs = Math.max(this.levelMs, tenant.chargedMs);
      this.bound++;
      worker.slots.add(slot);
      slot.worker = worker;
      slot.lastWorker = worker.id;
      slot.boundAt = this.config.now();
      this.start(slot, worker);
    }
    if (!this.isContended && this.expected.size > 0) this.expected.clear();
  }

  /** Returns the slots that have had their worker for too long, while another controller waits whose turn it is. */
  overdue(): Slot[] {
    const now = this.config.now();
    if (now < this.nextReviewAt) return [];
    // This looks at all slots.
    this.nextReviewAt = now + TIME_SLICE_MS / 5;
    const next = this.nextTenant();
    return [...this.active].filter(
      ({ worker, tenant, boundAt }) =>
        worker && tenant !== next && now - boundAt > TIME_SLICE_MS && running(next) < running(tenant),
    );
  }

  /**
   * Whether the free workers wait for tenants that would come first. Without this, one with short tasks would lose its
   * worker to a long task with each round trip. The idea is anticipatory scheduling (Iyer and Druschel, 2001).
   */
  private isKeptFrom(next: Tenant): boolean {
    if (this.expected.size === 0) return false;
    const patienceMs = Math.min(ANTICIPATION_MS, ANTICIPATION_SHARE * (this.lastTurnMs.get(next) ?? 0));
    const now = this.config.now();
    const deadlines: number[] = [];
    for (const [tenant, since] of this.expected) {
      // No timer is shorter than a millisecond.
      if (since + patienceMs - now < 1 || !comesBefore(tenant, next)) this.stopExpecting(tenant);
      else deadlines.push(since + patienceMs);
    }
    if (this.bound + deadlines.length < this.config.slots) return false;
    this.config.assignAt(Math.min(...deadlines));
    return true;
  }

  /** A tenant pays for the time in which a worker has waited for it. */
  private stopExpecting(tenant: Tenant): void {
    const since = this.expected.get(tenant);
    if (since === undefined) return;
    this.expected.delete(tenant);
    tenant.chargedMs += Math.min(ANTICIPATION_MS, this.config.now() - since);
  }

  private start(slot: Slot, worker: HostWorker): void {
    const batch = slot.queued.shift() as Batch;
    slot.started.add(batch);
    this.config.start(batch, worker);
    this.update(slot);
  }

  private unbind(slot: Slot, worker: HostWorker): void {
    this.bound--;
    worker.slots.delete(slot);
    slot.worker = undefined;
    const now = this.config.now();
    // Even in virtual time a turn costs something.
    slot.tenant.chargedMs += Math.max(0.001, now - slot.boundAt);
    if (this.isContended) {
      this.lastTurnMs.set(slot.tenant, now - slot.boundAt);
      this.expected.set(slot.tenant, now);
    }
    if (this.exclusive === slot) this.exclusive = undefined;
  }

  private nextTenant(): Tenant {
    let best = this.contenders.first as Tenant;
    if (this.contenders.size > 1) for (const each of this.contenders) if (comesBefore(each, best)) best = each;
    return best;
  }

  /** Returns the slot that has waited longest. Others pass retries that wait for a certain worker. */
  private nextSlot({ waiting }: Tenant): Slot {
    const first = waiting.first as Slot;
    if (!first.queued[0]?.message.avoids) return first;
    return [...waiting].find((slot) => !this.avoided(slot.queued[0] as Batch) || this.workerFor(slot, false)) ?? first;
  }

  /** Returns the workers that a batch must not have now: its tasks have failed there, and it can still wait for another. */
  private avoided({ message: { avoids }, arrivedAt }: Batch): readonly WorkerId[] | undefined {
    const { config, workers } = this;
    if (!avoids || config.now() >= arrivedAt + RETRY_PATIENCE_MS) return undefined;
    const hasOther = [...workers.values()].some(({ id, isRetiring }) => !isRetiring && !avoids.includes(id));
    if (!hasOther && !config.isStarting()) return undefined;
    config.assignAt(arrivedAt + RETRY_PATIENCE_MS);
    return avoids;
  }

  /** Returns the least loaded worker with room. The one that the slot had before wins a tie, for the sake of `affinity`. */
  private workerFor({ lastWorker, queued }: Slot, mustBeIdle: boolean): HostWorker | undefined {
    const avoided = this.avoided(queued[0] as Batch);
    let best: HostWorker | undefined;
    let load = mustBeIdle ? 1 : this.config.concurrency;
    for (const worker of this.workers.values()) {
      const { size } = worker.slots;
      if (avoided?.includes(worker.id)) continue;
      if (!takesTasks(worker) || !(size < load || (best && size === load && worker.id === lastWorker))) continue;
      best = worker;
      load = size;
    }
    return best;
  }
}

const running = ({ active, waiting }: Tenant): number => active.size - waiting.size;

const comesBefore = (a: Tenant, b: Tenant): boolean => (running(a) - running(b) || a.chargedMs - b.chargedMs) < 0;

const takesTasks = ({ isRetiring, isBlocked, remainingTasks, batches }: HostWorker): boolean =>
  !isRetiring && !isBlocked && remainingTasks > 0 && !batches[0]?.message.alone;

function include<V extends object>(set: SmallSet<V>, value: V, isIn: boolean): void {
  if (isIn) set.add(value);
  else set.delete(value);
}
