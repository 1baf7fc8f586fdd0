import type { Connector } from '../../../base/contract/broker.js';
import type { LeaseId, Task } from '../../../base/contract/task.js';
import { NO_KEY } from '../../../base/task-marks.js';
import { refusal } from '../../../platform/option-rules.js';
import {
  type Dispatcher,
  type FeedView,
  KeyPolicy,
  type PlanControl,
  type PlanView,
  type Policy,
  type PoolEngine,
  taskOf,
  type WorkerView,
} from '../../../pool/extension.js';
import type { CheckedController } from '../options/check-nats-options.js';
import type { CheckedShared } from '../options/shared-limits.js';
import type { Permit } from './claim-shard.js';
import { Permits } from './permits.js';
import { isPortable, TaskPermits } from './task-permits.js';

/** The resource of the limits for all tasks. */
const POOL = 'pool';
/** A ticket is kept for so many writes while tasks ask for their ids and keys. */
const SPARE_ROUNDS = 4;
const LOCK = { concurrency: 1 };

export interface SharedGateConfig {
  readonly options: CheckedController;
  readonly shared: CheckedShared;
  readonly connector: Connector;
  readonly controller: string;
  readonly engine: PoolEngine;
  failed(error: unknown): void;
}

/**
 * Lets the plan hand out only what the limits of all controllers allow. A permit of the whole pool is a ticket: it
 * belongs to no task, so tasks stay in their queues, where priorities, fairness and a pause apply.
 */
export class SharedGate implements Policy {
  readonly permits: Permits;
  private readonly shared: CheckedShared;
  private readonly dispatcher: Dispatcher;
  private readonly state: PlanView;
  private readonly keys: KeyPolicy;
  private readonly windowSize: number | undefined;
  private readonly tasks: TaskPermits;
  private readonly needsTickets: boolean;
  /** Those that are not used yet, in the order of their line. */
  private tickets: Permit[] = [];
  /** What each slot holds, until it has answered its lease. */
  private readonly held = new Map<number, { readonly lease: LeaseId; readonly permits: readonly Permit[] }>();
  private spareRounds = 0;
  private lacksTicket = false;
  private mayPreempt = false;

  constructor({ options, shared, engine, ...rest }: SharedGateConfig) {
    const { dispatcher, addons } = engine.stages;
    this.shared = shared;
    this.windowSize = options.window?.size;
    this.dispatcher = dispatcher;
    this.state = dispatcher.state;
    this.needsTickets = Number.isFinite(shared.concurrency) || shared.rate !== undefined;
    this.permits = new Permits({
      ...rest,
      pool: options.name,
      ackWait: options.ackWait,
      grace: Math.min(options.grace, options.stopTimeout),
      replicas: shared.replicas,
      hasIds: shared.ids,
      limitOf: (resource) => (resource === POOL ? shared : resource.startsWith('key') ? shared.perKey : LOCK),
      heard: (claims) => this.tasks.ids?.heard(claims),
      decided: (permits) => this.wake(permits),
      ticked: () => {
        this.tasks.sweep(this.lacksTicket);
        this.mayPreempt = this.state.emittingOrderedFeeds.size > 0;
        if (this.mayPreempt) this.wake();
      },
    });
    this.tasks = new TaskPermits(this.permits, dispatcher, shared.perKey !== undefined, shared.ids);
    this.keys = new KeyPolicy(this.tasks.ids);
    addons.useKeys(this.keys);
    dispatcher.record({ type: 'policy-added', policy: this });
    engine.observe({
      cancelled: (tasks) => {
        for (const task of tasks) this.tasks.cancel(task);
        dispatcher.apply({ type: 'woken' });
      },
    });
  }

  /** @throws OptionError: the key of the task cannot be shared */
  checkKey(slot: number, lease: LeaseId): void {
    const key = taskOf(this.state.workers.get(slot), lease)?.key;
    if (this.shared.perKey && key !== NO_KEY && !isPortable(key))
      throw refusal('key', key, 'a string or a number where there is shared.perKey');
  }

  allowance(worker: WorkerView, feed?: FeedView, head?: Task): number {
    const { tasks, needsTickets } = this;
    // A task that may get its permit in a moment keeps a slot free.
    const isReserved = tasks.undecided.size >= Math.max(1, this.state.totals.free);
    const isRouted = feed !== undefined && this.keys.queues.get(feed.id)?.followsRoom === true;
    if (!needsTickets && !(head && tasks.concern(head, isRouted))) return isReserved ? 0 : Number.POSITIVE_INFINITY;
    // A task behind another one would hold its permit without running.
    if (worker.unanswered > 0) return 0;
    const parks = head !== undefined && tasks.areMissing(head);
    if (parks && isReserved) return 0;
    // With an affinity, the queue may choose another task.
    if (parks && !feed?.queue.choosesWorker) return 1;
    if (!needsTickets || this.tickets[0]?.state === 'granted') return Number(this.permits.areValid);
    this.askForTickets();
    return 0;
  }

  parks(task: Task): boolean {
    return this.tasks.areMissing(task);
  }

  parked(task: Task): void {
    this.tasks.park(task);
  }

  leased({ id }: WorkerView, lease: LeaseId, tasks: readonly Task[]): void {
    const permits = this.tasks.use(tasks[0] as Task);
    const ticket = this.tickets.shift();
    if (ticket) {
      this.permits.use(ticket, tasks.length);
      permits.push(ticket);
    }
    if (permits.length > 0) this.held.set(id, { lease, permits });
  }

  review(plan: PlanControl): void {
    const { changed, workers } = this.state;
    for (const { id, openLeases, firstOpenLease } of changed.workers) {
      const held = this.held.get(id);
      if (!held || (workers.has(id) && openLeases[held.lease - firstOpenLease] !== undefined)) continue;
      this.held.delete(id);
      for (const permit of held.permits) this.permits.release(permit);
    }
    if (this.mayPreempt) for (const task of this.deadlocked()) plan.preempt(task);
    this.mayPreempt = this.lacksTicket = false;
  }

  /** Returns tasks that wait for the head of an ordered stream, and hold a permit that a head may be waiting for. */
  private deadlocked(): Task[] {
    const { emittingOrderedFeeds, feeds } = this.state;
    const isInTheWay = ({ several }: Task): boolean =>
      several !== undefined &&
      several.received >= several.allowed &&
      !!this.held.get(several.worker)?.permits.some((permit) => this.permits.isContended(permit));
    return [...emittingOrderedFeeds].flatMap((id) => {
      const { order, emittingTasks } = feeds.get(id) as FeedView;
      return order?.inFlight.has(order.head) ? [] : [...emittingTasks].filter(isInTheWay);
    });
  }

  private askForTickets(): void {
    const { totals } = this.state;
    const { concurrency, rate } = this.shared;
    const size = this.windowSize ?? 1;
    const tasks = Math.min(this.windowSize ? totals.queued : totals.ready, rate?.limit ?? Number.POSITIVE_INFINITY);
    const wanted = Math.max(1, Math.min(totals.free, concurrency, Math.floor(tasks / size)));
    this.lacksTicket = true;
    while (this.tickets.length < wanted) this.tickets.push(this.permits.ask(POOL, size));
  }

  private wake(decided: Iterable<Permit> = []): void {
    this.dispatcher.together(() => {
      for (const permit of decided) if (permit.claim.resource !== POOL) this.tasks.decided(permit);
      // A ticket that has lost its place is behind the others.
      this.tickets.sort((a, b) => Number(b.state === 'granted') - Number(a.state === 'granted'));
      this.dispatcher.apply({ type: 'woken' });
    });
    const isSpare = this.tickets[0]?.state === 'granted';
    if (isSpare && this.tasks.undecided.size > 0 && this.spareRounds++ < SPARE_ROUNDS) return;
    this.spareRounds = 0;
    // The plan has taken what it can use. A task that waits for the worker of its affinity would ask again at once.
    const kept = this.keys.passing.size && !this.state.paused ? 1 : 0;
    for (const ticket of this.tickets.slice(kept)) if (ticket.state === 'granted') this.permits.release(ticket);
    this.tickets = this.tickets.filter(({ state }) => state !== 'released');
  }
}
