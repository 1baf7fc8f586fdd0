import type { LeaseId } from '../types/task.js';
import { CLAIMED, MAX_REVOCATIONS, REVOCATIONS, REVOCATIONS_READ, type SharedCells } from './shared-memory.js';
import type { UpFrame } from './worker-frames.js';

/** A range of leases (assignments of tasks to a worker), including `from` and excluding `to`. */
interface Leases {
  readonly from: LeaseId;
  to: LeaseId;
}

const cellOf = (revocation: number): number => REVOCATIONS + 1 + 2 * (revocation & (MAX_REVOCATIONS - 1));

/** A cell holds the lowest 32 bits of a lease. Returns the lease with these bits that is closest to `near`. */
const leaseOf = (cell: number, near: LeaseId): LeaseId => near + ((cell - near) | 0);

/**
 * The worker's side of revocation, with which the main thread takes back tasks that have not started. As in Dekker's
 * algorithm, each side first writes what it wants and then reads what the other wants, so at least one of them sees a
 * conflict. That needs no compare-and-exchange, which is unavailable where a file emulates shared memory.
 */
export class TaskClaims {
  private read = 0;
  private revoked: Leases[] = [];
  private readonly shared: SharedCells;

  constructor(shared: SharedCells) {
    this.shared = shared;
  }

  /** Claims a lease, which must be higher than all earlier ones. Returns false if the main thread has revoked it. */
  claim(lease: LeaseId): boolean {
    const { shared } = this;
    shared.store(CLAIMED, lease + 1);
    const count = shared.load(REVOCATIONS);
    if (count === this.read && this.revoked.length === 0) return true;
    for (; this.read !== count; this.read = (this.read + 1) | 0) {
      const cell = cellOf(this.read);
      this.revoked.push({ from: leaseOf(shared.load(cell), lease), to: leaseOf(shared.load(cell + 1), lease) });
    }
    shared.store(REVOCATIONS_READ, count);
    this.revoked = this.revoked.filter(({ to }) => to > lease);
    return this.revoked.every(({ from }) => from > lease);
  }
}

/** Leases that were taken back. With `isPart`, earlier ones may follow in a `returned` frame. */
export type Revoked = LeaseId[] & { readonly isPart?: true };

/** Number of tracked batches at which those that the worker has already claimed are pruned. */
const PRUNE_AT = 64;

/** The main thread's side of revocation. It tracks the tasks that can still be taken back. */
export class RevocableTasks {
  private waiting: Leases[] = [];
  private pruneAt = PRUNE_AT;
  private revocations = 0;
  /** Leases that were claimed and revoked concurrently. Only the worker knows whether it has started them. */
  private readonly contested = new Set<LeaseId>();
  private readonly shared: SharedCells;

  constructor(shared: SharedCells) {
    this.shared = shared;
  }

  /** Registers a batch that was sent. */
  add(first: LeaseId, count: number): void {
    if (this.waiting.push({ from: first, to: first + count }) >= this.pruneAt) this.prune(first);
  }

  /** Revokes up to `count` tasks that have not started, newest first. */
  revoke(count: number): Revoked {
    const { shared } = this;
    const to = this.waiting.at(-1)?.to;
    if (to === undefined || ((this.revocations - shared.load(REVOCATIONS_READ)) | 0) >= MAX_REVOCATIONS) return [];
    const claimed = this.prune(to);
    const leases: LeaseId[] = [];
    for (
      let last = this.waiting.at(-1);
      last && last.to > claimed && leases.length < count;
      last = this.waiting.at(-1)
    ) {
      leases.push(--last.to);
      if (last.to === last.from) this.waiting.pop();
    }
    if (leases.length === 0) return leases;
    shared.store(cellOf(this.revocations), leases.at(-1) as LeaseId);
    shared.store(cellOf(this.revocations) + 1, to);
    this.revocations = (this.revocations + 1) | 0;
    shared.store(REVOCATIONS, this.revocations);
    const claimedSince = leaseOf(shared.load(CLAIMED), to);
    if ((leases.at(-1) as LeaseId) >= claimedSince) return leases;
    while ((leases.at(-1) ?? to) < claimedSince && leases.length > 0) this.contested.add(leases.pop() as LeaseId);
    return Object.assign(leases, { isPart: true } as const);
  }

  /**
   * Handles the worker's list of leases that it found revoked, or of all its waiting leases if it is unhealthy. Returns
   * a frame with those that `revoke` has not already returned.
   */
  returned(leases: readonly LeaseId[]): UpFrame & { type: 'returned' } {
    const batchOf = (lease: LeaseId) => this.waiting.find(({ from, to }) => from <= lease && lease < to);
    const fresh = leases.filter((lease) => this.contested.delete(lease) || batchOf(lease));
    for (const lease of fresh) {
      const batch = batchOf(lease);
      if (batch) batch.to = lease;
    }
    this.waiting = this.waiting.filter(({ from, to }) => from < to);
    // The worker reports leases in order, so it must have started the lower ones.
    for (const lease of this.contested) if (lease < (leases[0] as LeaseId)) this.contested.delete(lease);
    return { type: 'returned', leases: fresh };
  }

  /** Forgets the batches that the worker has passed. Returns the first lease that it has not claimed. */
  private prune(near: LeaseId): LeaseId {
    const claimed = leaseOf(this.shared.load(CLAIMED), near);
    this.waiting = this.waiting.filter(({ to }) => to > claimed);
    this.pruneAt = 2 * this.waiting.length + PRUNE_AT;
    return claimed;
  }
}
