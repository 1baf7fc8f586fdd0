import type { WorkerId } from '../../base/contract/task.js';

/** Number of keys that are remembered for each worker. */
const MAX_KEYS = 1024;

interface WorkerHistory {
  /** The keys that no other worker has had since, the least recently used first. */
  readonly keys: Set<unknown>;
  latest: unknown;
  turn: number;
}

/** Remembers which worker had an affinity key last, across all streams and calls of a pool. */
export class AffinityHistory {
  private readonly owners = new Map<unknown, WorkerId>();
  private readonly workers = new Map<WorkerId, WorkerHistory>();
  private turns = 0;

  ownerOf(key: unknown): WorkerId | undefined {
    return this.owners.get(key);
  }

  latestOf(worker: WorkerId): unknown {
    return this.workers.get(worker)?.latest;
  }

  /** The worker with the lowest turn has gone longest without a key. 0: it has none. */
  turnOf(worker: WorkerId): number {
    return this.workers.get(worker)?.turn ?? 0;
  }

  record(worker: WorkerId, key: unknown): void {
    if (key === undefined) return;
    const keys = this.workers.get(worker)?.keys ?? new Set();
    this.workers.get(this.owners.get(key) as WorkerId)?.keys.delete(key);
    this.workers.set(worker, { keys: keys.add(key), latest: key, turn: ++this.turns });
    this.owners.set(key, worker);
    if (keys.size <= MAX_KEYS) return;
    const [oldest] = keys;
    keys.delete(oldest);
    this.owners.delete(oldest);
  }

  /** Forgets a worker that takes no more tasks, so that nobody waits for it. */
  forget(worker: WorkerId): void {
    for (const key of this.workers.get(worker)?.keys ?? []) this.owners.delete(key);
    this.workers.delete(worker);
  }
}
