import { IndexedPriorityQueue } from '../../base/collections/indexed-priority-queue.js';
import type { WorkerId } from '../../base/contract/task.js';
import type { WorkerView } from '../../pool/extension.js';
import type { AffinityHistory } from './affinity-history.js';

/** The log of changes may always be this long, however few workers there are. */
const MIN_LOG = 64;

interface FreeWorker {
  readonly load: number;
  /** Its labels, and `undefined` for the tasks that any worker may run. */
  readonly lanes: readonly (string | undefined)[];
  readonly latest: unknown;
}

/** The workers that could start a task at once, filed so that no choice by affinity has to look at all of them. */
export class FreeWorkers {
  private readonly free = new Map<WorkerId, FreeWorker>();
  private readonly byLane = new Map<string | undefined, IndexedPriorityQueue>();
  private readonly byLatest = new Map<unknown, Set<WorkerId>>();
  /** The latest changes. `dropped` more came before them. */
  private log: WorkerId[] = [];
  private dropped = 0;
  private longestLog = MIN_LOG;
  private readonly history: AffinityHistory;

  constructor(history: AffinityHistory) {
    this.history = history;
  }

  /** Number of changes so far. */
  get version(): number {
    return this.dropped + this.log.length;
  }

  get all(): Iterable<WorkerId> {
    return this.free.keys();
  }

  /** Returns the workers that have changed since a `version`; undefined if that was too long ago. */
  changedSince(version: number): WorkerId[] | undefined {
    return version < this.dropped ? undefined : this.log.slice(version - this.dropped);
  }

  has(id: WorkerId): boolean {
    return this.free.has(id);
  }

  /** Whether a worker is free, has this label, and holds fewer than `loadLimit` tasks. */
  suits(id: WorkerId, label: string | undefined, loadLimit: number): boolean {
    const worker = this.free.get(id);
    return worker !== undefined && worker.load < loadLimit && worker.lanes.includes(label);
  }

  /** Returns the best worker for a new key: the least loaded, then the least recently used. */
  first(label: string | undefined): WorkerId | undefined {
    return this.byLane.get(label)?.first;
  }

  /** Returns one of the free workers whose latest key is this one. */
  warmFor(key: unknown): WorkerId | undefined {
    return this.byLatest.get(key)?.values().next().value;
  }

  update({ id, unanswered: load, labels = [] }: WorkerView, isFree: boolean): void {
    this.remove(id);
    this.note(id);
    if (!isFree) return;
    const worker = { load, lanes: [undefined, ...labels], latest: this.history.latestOf(id) };
    this.free.set(id, worker);
    this.longestLog = Math.max(this.longestLog, this.free.size);
    for (const label of worker.lanes) {
      const lane = this.byLane.get(label) ?? new IndexedPriorityQueue();
      this.byLane.set(label, lane);
      lane.set(id, load, this.history.turnOf(id));
    }
    const { latest } = worker;
    if (latest !== undefined) this.byLatest.set(latest, (this.byLatest.get(latest) ?? new Set()).add(id));
  }

  /** Records that other tasks may suit a worker than before. */
  note(id: WorkerId | undefined): void {
    if (id === undefined) return;
    if (this.log.length >= this.longestLog) {
      this.dropped = this.version;
      this.log = [];
    }
    this.log.push(id);
  }

  private remove(id: WorkerId): void {
    const worker = this.free.get(id);
    if (!worker) return;
    this.free.delete(id);
    for (const label of worker.lanes) this.byLane.get(label)?.forget(id);
    const warm = this.byLatest.get(worker.latest);
    warm?.delete(id);
    if (warm?.size === 0) this.byLatest.delete(worker.latest);
    // The next one takes its place for the tasks with that key.
    this.note(this.warmFor(worker.latest));
  }
}
