import type { LeaseId, Task, WorkerId } from '../../../base/contract/task.js';
import { lossError } from '../../../base/serialization/clone-error.js';
import type { CloneCheck } from '../../../base/serialization/clone-warning.js';
import { findCloneLoss } from '../../../base/serialization/find-clone-loss.js';
import { decodeError } from '../../../base/wire/decode-error.js';
import type { DownFrame, TasksFrame } from '../../../base/wire/worker-frames.js';
import { type Dispatcher, failuresOf, type Loss, type PoolEngine, serves, taskOf } from '../../../pool/extension.js';
import type { CheckedController } from '../options/check-nats-options.js';
import type { Answer, SlotLost } from '../protocol/messages.js';
import { batchMessage, LOST_WITH_HOST } from './batch-message.js';
import type { JournalPort } from './journal-port.js';
import type { RemoteHost } from './remote-host.js';
import { SickHosts } from './sick-hosts.js';
import { SlotPlacement } from './slot-placement.js';
import { TransitMeter } from './transit-meter.js';

/** So many hosts may be lost before a task that is next on them has begun. Then it is to blame: they cannot receive it. */
const MAX_FAILED_DELIVERIES = 3;

/** Hosts answer an invitation within about this time of each other, in ms. Retries wait for them. */
const JOINING_MS = 200;

/** The leases of a lost slot that become suspects, and those that only lose an attempt. */
interface Blame {
  readonly running: readonly LeaseId[] | undefined;
  readonly charged?: readonly LeaseId[];
}

/** Shows each slot of a host to the dispatcher as a worker that runs one task at a time. */
export class RemoteSlots {
  readonly placement: SlotPlacement = new SlotPlacement({
    fits: (slot, host) => this.fits(slot, host),
    hasFailedOn: (slot, { name }) =>
      this.held(slot).some(([, task]) => failuresOf(task).some(({ host }) => host === name)),
    relabel: (slot, host) => this.relabel(slot, host, false),
  });
  readonly sick: SickHosts;
  private readonly transit = new TransitMeter();
  private readonly engine: PoolEngine;
  private readonly dispatcher: Dispatcher;
  private readonly journal: JournalPort | undefined;
  private readonly now: () => number;
  /** The size of a window, or 1. */
  private readonly tasksPerSlot: number;
  private readonly checkClones: CloneCheck;
  /** Number of unanswered tasks of each slot. */
  private readonly inHand = new Map<WorkerId, number>();
  /** Slots whose task is to have the host for itself, and has not begun. */
  private readonly awaitingHost = new Set<WorkerId>();
  private readonly failedDeliveries = new WeakMap<Task, number>();

  constructor(engine: PoolEngine, journal: JournalPort | undefined, now: () => number, options: CheckedController) {
    this.tasksPerSlot = options.window?.size ?? 1;
    this.checkClones = options.checkClones;
    this.engine = engine;
    this.dispatcher = engine.stages.dispatcher;
    this.journal = journal;
    this.now = now;
    engine.stages.observers.hostOf = (slot) => this.placement.hostOf(slot)?.name;
    this.sick = new SickHosts(engine, now, {
      hostOf: (slot) => this.placement.hostOf(slot),
      retire: (host) => this.retire(host),
      resume: (host) => this.resume(host),
    });
  }

  add(host: RemoteHost, count: number): void {
    const { dispatcher, placement } = this;
    dispatcher.together(() => {
      this.resize(count);
      if (this.sick.hosts.size === 0) dispatcher.record({ type: 'workers-expected', until: this.now() + JOINING_MS });
      this.sick.hosts.add(host);
      for (let made = 0; made < count; made++) {
        const worker = placement.add(host);
        this.engine.stages.observers.workerReady(worker);
        dispatcher.apply({ type: 'worker-ready', worker, labels: host.details.labels, host: host.name });
      }
      if (host.isSetAside) this.retire(host);
    });
  }

  /** Gives a silent host no more tasks. If several die together, a task would lose an attempt with each. */
  withhold(host: RemoteHost): void {
    const idle = [...host.idle];
    if (idle.length === 0 || host.phase !== 'serving') return;
    host.withheld += idle.length;
    for (const slot of idle) host.channel.send({ type: 'forget', slot });
    this.remove(host, idle, undefined, () => ({ running: undefined }));
  }

  restore(host: RemoteHost): void {
    const { withheld } = host;
    host.withheld = 0;
    if (host.phase === 'serving') this.add(host, withheld);
  }

  retire(host: RemoteHost): void {
    this.placement.changed(host);
    this.dispatcher.together(() => {
      for (const worker of host.slots) this.dispatcher.apply({ type: 'worker-retiring', worker });
    });
  }

  /** Throws, and sends nothing, if a task cannot travel. */
  send(slot: WorkerId, frame: DownFrame): void {
    if (frame.type === 'tasks') return this.sendTasks(slot, frame);
    const channel = this.placement.hostOf(slot)?.channel;
    const { workers, totals, stopTimeout } = this.dispatcher.state;
    if (frame.type === 'credit' || frame.type === 'return') channel?.send({ ...frame, slot });
    if (frame.type !== 'abort' || (this.journal?.keepsTasks() && totals.unsettled === 0)) return;
    const graceMs = workers.get(slot)?.abandoned.get(frame.leases[0] as LeaseId)?.graceMs ?? stopTimeout;
    try {
      channel?.send({ ...frame, slot, graceMs });
    } catch {
      channel?.send({ ...frame, slot, graceMs, reason: [{ kind: 'value', value: 'the task was cancelled' }] });
    }
  }

  answered(host: RemoteHost, answer: Answer): void {
    const { slot } = answer;
    // The answer to a request for tasks may come after an idle slot has moved to another host.
    if (!this.placement.hostOf(slot)) return;
    this.sick.answered(host, slot, answer.worker);
    if (answer.type === 'timed-out')
      this.dispatcher.timeouts.expire(slot, answer.lease, answer.ranMs, this.now(), host.name);
    else if (answer.type === 'begun') this.awaitingHost.delete(slot);
    else if (answer.type === 'frame') {
      const { frame } = answer;
      if (frame.type === 'returned') {
        // More may wait there, for which yet another host has room.
        host.mayYield ||= frame.leases.length > 0;
        this.count(slot, -frame.leases.length);
      } else if (frame.type === 'outcomes') {
        this.count(slot, -frame.values.length);
        host.tasks += frame.values.length;
        host.busyMs += frame.ranMs;
        this.measureTransit(host, slot, frame.leases as LeaseId, answer.heldMs);
      }
      this.engine.workers.frame(slot, frame);
    }
  }

  /** Replaces a slot whose worker is gone. */
  lost(host: RemoteHost, { slot, loss, running }: SlotLost): void {
    host.channel.send({ type: 'forget', slot });
    if (this.placement.hostOf(slot) !== host) return;
    const held = this.held(slot);
    // The host has aborted them, and they may have begun.
    const isSpent = loss.forced && !running && held.some(([, task]) => this.maxAttempts(task) === 1);
    const told = { ...loss, cause: loss.cause && decodeError(loss.cause), forced: loss.forced && !isSpent };
    this.remove(host, [slot], told, () => ({ running: isSpent ? held.map(([lease]) => lease) : running }));
    if (host.phase === 'serving') this.add(host, 1);
  }

  /** Removes the slots of a host that was lost for this reason, or has left in order. */
  hostGone(host: RemoteHost, reason: string | undefined): void {
    const loss = {
      reason: `${LOST_WITH_HOST}${reason}`,
      exitCode: undefined,
      cause: undefined,
      atStart: false,
      forced: false,
    };
    if (reason !== undefined) this.countFailedDelivery(host);
    this.remove(host, host.slots, reason === undefined ? undefined : loss, (slot) =>
      host.innocent.includes(slot) ? { running: [] } : this.blame(slot),
    );
  }

  private resume(host: RemoteHost): void {
    this.placement.changed(host);
    this.dispatcher.together(() => {
      for (const slot of host.slots) this.relabel(slot, host, true);
    });
  }

  private relabel(worker: WorkerId, { name, details: { labels } }: RemoteHost, resumes: boolean): void {
    this.dispatcher.apply({ type: 'worker-relabelled', worker, labels, host: name, resumes });
  }

  /** A host that had begun nothing may have died of the first task that was sent to it, for example for lack of memory. */
  private countFailedDelivery(host: RemoteHost): void {
    const suspects = [...host.busy].filter((slot) => !host.innocent.includes(slot));
    const [slot] = suspects;
    if (slot === undefined || !suspects.every((each) => this.awaitingHost.has(each))) return;
    for (const [, task] of this.held(slot)) {
      const count = (this.failedDeliveries.get(task) ?? 0) + 1;
      this.failedDeliveries.set(task, count);
      if (count >= MAX_FAILED_DELIVERIES) this.awaitingHost.delete(slot);
    }
  }

  /**
   * Charges a lost host to every task of a slot, because any may have begun. Most become suspects, and so
   * run alone: a batch of tiny tasks does so only for its last attempt.
   */
  private blame(slot: WorkerId): Blame {
    if (this.awaitingHost.has(slot)) return { running: [] };
    const held = this.held(slot);
    const isBatch = held.length > 1 && !this.dispatcher.state.assigner;
    const running: LeaseId[] = [];
    const charged: LeaseId[] = [];
    for (const [lease, task] of held)
      (!isBatch || task.several || task.losses + 2 >= this.maxAttempts(task) ? running : charged).push(lease);
    return { running, charged };
  }

  private remove(
    host: RemoteHost,
    slots: readonly WorkerId[],
    loss: Loss | undefined,
    blame: (slot: WorkerId) => Blame,
  ): void {
    const { dispatcher, observers } = this.engine.stages;
    dispatcher.together(() => {
      this.resize(-slots.length);
      for (const worker of slots) {
        this.placement.remove(worker);
        this.inHand.delete(worker);
        this.sick.slotGone(worker);
        if (loss) {
          observers.workerLost(worker, loss);
          const onHost = { ...loss, host: host.name };
          dispatcher.apply({ type: 'worker-lost', worker, loss: onHost, ...blame(worker), at: this.now() });
        } else dispatcher.apply({ type: 'worker-gone', worker });
        this.awaitingHost.delete(worker);
        observers.workerLeft(worker);
      }
    });
  }

  private sendTasks(slot: WorkerId, frame: TasksFrame): void {
    const { state } = this.dispatcher;
    const ledger = state.workers.get(slot);
    const host = this.placement.choose(slot);
    if (!ledger || !host) return;
    if (this.checkClones) {
      for (const value of frame.values) {
        if (this.checkClones !== true) this.checkClones.check('task', value);
        else if (findCloneLoss(value)) throw lossError(value);
      }
    }
    const from = frame.first - ledger.firstOpenLease;
    const tasks = ledger.openLeases.slice(from, from + frame.values.length) as Task[];
    const entries = this.journal?.leasing(tasks);
    if (entries?.waitMs) {
      const leases = tasks.map((_, at) => frame.first + at);
      return this.dispatcher.apply({ type: 'taken-back', worker: slot, leases, waitMs: entries.waitMs });
    }
    const message = batchMessage(state, slot, frame, tasks, entries, this.sick.failedOn(host, tasks));
    host.channel.send(message);
    for (const task of tasks) task.host = host.name;
    if (message.alone === 'host') this.awaitingHost.add(slot);
    else this.awaitingHost.delete(slot);
    this.count(slot, tasks.length);
    host.report();
  }

  private measureTransit(host: RemoteHost, slot: WorkerId, lease: LeaseId, heldMs: number | undefined): void {
    const task = taskOf(this.dispatcher.state.workers.get(slot), lease);
    if (!task || heldMs === undefined) return;
    const ms = this.transit.measured(host, this.now() - task.leasedAt - heldMs);
    if (ms !== undefined) this.dispatcher.apply({ type: 'transit-measured', ms });
  }

  private fits(slot: WorkerId, { details }: RemoteHost): boolean {
    const { feeds } = this.dispatcher.state;
    return this.held(slot).every(([, { feed }]) => serves(details, feeds.get(feed)?.lane));
  }

  private count(slot: WorkerId, change: number): void {
    const count = (this.inHand.get(slot) ?? 0) + change;
    this.inHand.set(slot, count);
    this.placement.setBusy(slot, count > 0);
  }

  private resize(slots: number): void {
    this.dispatcher.apply({ type: 'resized', by: slots * this.tasksPerSlot });
  }

  private held(slot: WorkerId): (readonly [LeaseId, Task])[] {
    const ledger = this.dispatcher.state.workers.get(slot);
    if (!ledger) return [];
    return ledger.openLeases.flatMap((_, at) => {
      const task = taskOf(ledger, ledger.firstOpenLease + at);
      return task ? [[ledger.firstOpenLease + at, task] as const] : [];
    });
  }

  private maxAttempts({ feed, maxAttempts }: Task): number {
    return maxAttempts ?? this.dispatcher.state.feeds.get(feed)?.maxAttempts ?? 1;
  }
}
