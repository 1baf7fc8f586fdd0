import type { Task, WorkerId } from '../../../base/contract/task.js';
import { OutlierDetector, type PoolEngine, sickWarning } from '../../../pool/extension.js';
import type { RemoteHost } from './remote-host.js';

/** Time in ms for which a host is set aside at first. It doubles each time, up to the second. */
const FIRST_MS = 10_000;
const MAX_MS = 300_000;
/** So many workers of a host are remembered for each of its slots, because it does not say when they leave. */
const WORKERS_PER_SLOT = 4;

/** A real worker, as opposed to a slot. */
interface HostedWorker {
  readonly host: RemoteHost;
  readonly id: WorkerId;
}

export interface HostSlots {
  hostOf(slot: WorkerId): RemoteHost | undefined;
  /** After `retire`, the slots of a host get no tasks until `resume`. */
  retire(host: RemoteHost): void;
  resume(host: RemoteHost): void;
}

/** Sets sick hosts aside for a while, and has sick workers replaced by their hosts. */
export class SickHosts {
  /** The hosts that have slots. */
  readonly hosts: Set<RemoteHost> = new Set();
  /** When and for how long each host was last set aside. */
  private readonly pauses = new Map<RemoteHost, { readonly at: number; readonly ms: number }>();
  private readonly workers = new Map<RemoteHost, Map<WorkerId, HostedWorker>>();
  /** The worker that gave the last answer of each slot. */
  private readonly workerOf = new Map<WorkerId, HostedWorker>();
  private readonly failures = new WeakMap<Task, HostedWorker[]>();
  private readonly ofHosts: OutlierDetector<RemoteHost>;
  private readonly ofWorkers: OutlierDetector<HostedWorker>;
  private hasWarnedOfWorker = false;
  private readonly engine: PoolEngine;
  private readonly now: () => number;
  private readonly slots: HostSlots;

  constructor(engine: PoolEngine, now: () => number, slots: HostSlots) {
    this.engine = engine;
    this.now = now;
    this.slots = slots;
    const hasWindows = (): boolean => engine.stages.dispatcher.state.assigner !== undefined;
    this.ofHosts = new OutlierDetector(
      (slot) => slots.hostOf(slot),
      (host, error) => this.setAside(host, error),
      hasWindows,
    );
    this.ofWorkers = new OutlierDetector(
      (slot) => this.workerOf.get(slot),
      (worker, error) => this.replace(worker, error),
      hasWindows,
    );
    const { observers } = engine.stages;
    observers.add(this.ofHosts);
    observers.add(this.ofWorkers);
    observers.add({
      retried: (task, last) => task.history?.at(-1) === last && this.failed(last.workerId, [task]),
      windowRetried: (slot, tasks) => this.failed(slot, tasks),
    });
  }

  /** Notes which worker an answer comes from. Call it before the plan gets the answer. */
  answered(host: RemoteHost, slot: WorkerId, id: WorkerId | undefined): void {
    const last = this.workerOf.get(slot);
    if (id === undefined || (last?.id === id && last.host === host)) return;
    const known = this.workers.get(host) ?? new Map<WorkerId, HostedWorker>();
    const worker = known.get(id) ?? { host, id };
    this.workerOf.set(slot, worker);
    this.workers.set(host, known.set(id, worker));
    if (known.size <= WORKERS_PER_SLOT * host.details.slots) return;
    const [oldest] = known.values() as Iterable<HostedWorker> as [HostedWorker];
    known.delete(oldest.id);
    this.ofWorkers.forget(oldest);
  }

  /** Returns the workers of a host on which some of these tasks have failed; undefined if there are none. */
  failedOn(host: RemoteHost, tasks: readonly Task[]): WorkerId[] | undefined {
    let ids: Set<WorkerId> | undefined;
    for (const task of tasks) {
      if (!task.history && !task.failedWindows) continue;
      for (const each of this.failures.get(task) ?? []) if (each.host === host) ids = (ids ?? new Set()).add(each.id);
    }
    return ids && [...ids];
  }

  /** The retries of a slot have waited in vain. If no slot of its host does better, the host is sick too. */
  slotIsSick(slot: WorkerId, error: unknown): void {
    const worker = this.workerOf.get(slot);
    if (!worker) return;
    const { host } = worker;
    const { workers } = this.engine.stages.dispatcher.state;
    if (host.busy.size === 0 && !host.slots.some((each) => workers.get(each)?.isSound)) this.setAside(host, error);
    this.replace(worker, error);
  }

  slotGone(slot: WorkerId): void {
    this.workerOf.delete(slot);
  }

  hostGone(host: RemoteHost): void {
    for (const worker of this.workers.get(host)?.values() ?? []) this.ofWorkers.forget(worker);
    this.ofHosts.forget(host);
    this.workers.delete(host);
    this.pauses.delete(host);
    this.hosts.delete(host);
    this.review();
  }

  /** Gives tasks again to the hosts whose time is over, or that have become the last ones. Each heartbeat calls it. */
  review(): void {
    for (const [host, { at, ms }] of this.pauses) {
      const passed = this.now() - at;
      if (host.isSetAside && (passed >= ms || !this.isSpare(host))) {
        host.isSetAside = false;
        this.ofHosts.forget(host);
        if (host.phase === 'serving') this.slots.resume(host);
      }
      if (passed > ms + MAX_MS) this.pauses.delete(host);
    }
  }

  private failed(slot: WorkerId, tasks: readonly Task[]): void {
    const worker = this.workerOf.get(slot);
    if (worker) for (const task of tasks) this.failures.set(task, [...(this.failures.get(task) ?? []), worker]);
  }

  private setAside(host: RemoteHost, error: unknown): void {
    if (host.isSetAside || !this.isSpare(host)) return;
    const ms = Math.min(MAX_MS, 2 * (this.pauses.get(host)?.ms ?? FIRST_MS / 2));
    this.pauses.set(host, { at: this.now(), ms });
    host.isSetAside = true;
    this.engine.stages.warn(sickWarning(`host ${host.name} is set aside for ${ms / 1_000} s`, error));
    this.slots.retire(host);
  }

  private replace({ host, id }: HostedWorker, error: unknown): void {
    if (host.phase !== 'serving') return;
    host.channel.send({ type: 'recycle', worker: id });
    if (this.hasWarnedOfWorker || host.isSetAside) return;
    this.hasWarnedOfWorker = true;
    this.engine.stages.warn(sickWarning(`worker ${id} on ${host.name} is replaced`, error));
  }

  /** Whether other hosts can take every task that this one could. */
  private isSpare(host: RemoteHost): boolean {
    const others = [...this.hosts].filter((each) => each !== host && each.takesTasks);
    const isCovered = (label: string): boolean => others.some(({ details }) => details.labels.includes(label));
    return others.length > 0 && host.details.labels.every(isCovered);
  }
}
