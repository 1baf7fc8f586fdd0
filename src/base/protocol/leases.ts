// The state of leases (assignments of tasks to a worker) in shared memory: which of them run, are aborted or have
// credit, and how the main thread revokes those that have not started. The worker's side is in
// `leases-in-worker.ts`.
//
// The pool _revokes_ tasks that wait in a busy worker, for example to give them to an idle one. That worker may be
// about to start them, and cannot answer messages. So each side first writes its intention, and then reads the other's:
//
//   worker:       writes RESERVED (it wants to start this lease), then reads the revocations
//   main thread:  writes a revocation (a range of leases),        then reads RESERVED
//
// At least one side sees the other's write, so a task is never both started and taken back. If the main thread finds
// that a lease it has just revoked is reserved, the lease is _contested_: it is taken back only if the worker returns
// it.

import type { LeaseId } from '../../task.js';
import type { UpFrame } from './frames.js';
import {
  MAX_REVOCATIONS,
  RESERVED,
  REVOCATIONS,
  REVOCATIONS_READ,
  type SharedCells,
  type SharedMemory,
} from './shared-memory.js';

/**
 * Shared memory that records a worker's running leases. A lease is the assignment of a task to the worker, and its
 * credit is the number of results that it may stream. Each concurrency slot has six cells: the tag of the
 * running lease (0 if none); its start time; the tag of a lease to abort; the running time in ms plus 1 while the lease
 * waits for credit (otherwise 0); and the tag of a lease with its latest credit. The block outlives the worker, so the
 * main thread can tell which tasks were running when it crashed. It also works while the worker's event loop is
 * blocked.
 */
export type LeaseBlock = Int32Array;

/** A running lease, as read from the block. */
export interface RunningLease {
  readonly tag: number;
  /**
   * Start time in milliseconds of the pool's clock, rounded up and truncated to 32 bits. Use `elapsedMs` to read it.
   */
  readonly since: number;
  /** Set while the lease waits for credit: its running time in ms, which does not advance during the wait. */
  readonly waitsAfterMs?: number;
}

/** Emulates shared memory with a file, for a worker process. The file outlives the worker. */
export interface LeaseFile extends SharedMemory {
  readonly block: LeaseBlock;
  /** Writes the block and the cells that have changed. `load` does that as well. */
  save(): void;
  /** Returns a block with the cells that the main thread writes: aborts and credit. */
  controlBlock(): LeaseBlock;
}

/** What the first cell of a slot holds in place of a tag while no lease runs there. */
export const NO_LEASE = 0;

/** Number of cells for each slot. The constants below are offsets in them; the tag is at 0. */
export const CELLS = 6;
export const SINCE = 1;
export const ABORTED = 2;
export const WAITS = 3;
export const CREDITED = 4;
export const CREDIT = 5;

const MAX_TAG = 2 ** 31 - 1;

/**
 * Allocates a block with one slot for each task that a worker may run at the same time; undefined if memory cannot be
 * shared.
 */
export function createLeaseBlock(slots: number): LeaseBlock | undefined {
  if (typeof SharedArrayBuffer === 'undefined') return undefined;
  return new Int32Array(new SharedArrayBuffer(lengthOfBlock(slots) * Int32Array.BYTES_PER_ELEMENT));
}

/** Number of cells in a block. */
export const lengthOfBlock = (slots: number): number => slots * CELLS;

/**
 * The tag of a lease in the block. Lease numbers grow without limit, so they are reduced to 31 bits. Tags are still
 * unique: no worker has two billion open leases.
 */
export const tagOf = (lease: LeaseId): number => (lease < MAX_TAG ? lease : lease % MAX_TAG) + 1;

/** The running leases; undefined without a block. */
export function runningLeases(block: LeaseBlock | undefined): RunningLease[] | undefined {
  if (!block) return undefined;
  const running: RunningLease[] = [];
  for (let at = 0; at < block.length; at += CELLS) {
    const tag = Atomics.load(block, at);
    if (tag === NO_LEASE) continue;
    const waits = Atomics.load(block, at + WAITS);
    const since = block[at + SINCE] as number;
    // The cell holds the running time plus 1, so that 0 can mean that the lease is not waiting for credit.
    running.push(waits ? { tag, since, waitsAfterMs: waits - 1 } : { tag, since });
  }
  return running;
}

/** Milliseconds that a lease has been running at `now`, by the same clock. */
export const elapsedMs = ({ since }: RunningLease, now: number): number => Math.max(0, (Math.trunc(now) - since) | 0);

/** Marks running leases as aborted: those in `leases`, or all if it is undefined. */
export function markAborted(block: LeaseBlock | undefined, leases?: readonly LeaseId[]): void {
  if (!block) return;
  const tags = leases?.map(tagOf);
  for (let at = 0; at < block.length; at += CELLS) {
    const tag = Atomics.load(block, at);
    if (tag !== NO_LEASE && (tags === undefined || tags.includes(tag))) Atomics.store(block, at + ABORTED, tag);
  }
}

/** Tells a running lease how many results it may send in total. */
export function markCredit(block: LeaseBlock | undefined, lease: LeaseId, until: number): void {
  if (!block) return;
  const tag = tagOf(lease);
  for (let at = 0; at < block.length; at += CELLS) {
    // A lease gets credit only after a result, so its tag is visible without an atomic read, which is far slower.
    if (block[at] !== tag) continue;
    // Write the tag last, so that a lease never reads its predecessor's credit. Truncation to 32 bits can only lower a
    // credit.
    Atomics.store(block, at + CREDIT, until);
    Atomics.store(block, at + CREDITED, tag);
    return;
  }
}

/** A range of leases (assignments of tasks to a worker), including `from` and excluding `to`. */
export interface LeaseRange {
  readonly from: LeaseId;
  to: LeaseId;
}

/**
 * Leases that were taken back. `isPart` is set if the list may be incomplete: the worker was about to start some
 * earlier ones, and sends those that it did not start in a `returned` frame.
 */
export type Revoked = LeaseId[] & { readonly isPart?: true };

/** Number of tracked batches at which those that the worker has already reserved are pruned. */
const PRUNE_AT = 64;

/** The main thread's side of revocation. It tracks the tasks that can still be taken back. */
export class RevocableTasks {
  private waiting: LeaseRange[] = [];
  private pruneAt = PRUNE_AT;
  private revocations = 0;
  /** Leases that were reserved and revoked concurrently. Only the worker knows whether it has started them. */
  private readonly contested = new Set<LeaseId>();
  private readonly shared: SharedCells;

  constructor(shared: SharedCells) {
    this.shared = shared;
  }

  /** Registers a batch that was sent. */
  add(first: LeaseId, count: number): void {
    this.waiting.push({ from: first, to: first + count });
    if (this.waiting.length >= this.pruneAt) this.prune(first);
  }

  /** Revokes up to `count` tasks that have not started, newest first. */
  revoke(count: number): Revoked {
    const { shared } = this;
    const to = this.waiting.at(-1)?.to;
    if (to === undefined) return [];
    // Revocations are kept in a ring buffer. If that is full, another would overwrite one that the worker has not read.
    const unread = (this.revocations - shared.load(REVOCATIONS_READ)) | 0;
    if (unread >= MAX_REVOCATIONS) return [];
    // Take unreserved leases off the end of the newest batches, so `leases` is in descending order.
    const reserved = this.prune(to);
    const leases: LeaseId[] = [];
    while (leases.length < count) {
      const newest = this.waiting.at(-1);
      if (!newest || newest.to <= reserved) break;
      newest.to--;
      leases.push(newest.to);
      if (newest.to === newest.from) this.waiting.pop();
    }
    if (leases.length === 0) return leases;
    // Write the range first, and then the count that makes the worker read it.
    const from = leases.at(-1) as LeaseId;
    shared.store(revocationCell(this.revocations), from);
    shared.store(revocationCell(this.revocations) + 1, to);
    this.revocations = (this.revocations + 1) | 0;
    shared.store(REVOCATIONS, this.revocations);
    // The worker may have reserved some of these leases in the meantime. Those are contested, and are left out.
    const reservedSince = leaseOf(shared.load(RESERVED), to);
    if (from >= reservedSince) return leases;
    while (leases.length > 0 && (leases.at(-1) as LeaseId) < reservedSince) this.contested.add(leases.pop() as LeaseId);
    return Object.assign(leases, { isPart: true } as const);
  }

  /**
   * Handles the worker's list of leases that it found revoked, or of all its waiting leases if it is unhealthy. Returns
   * a frame with those that `revoke` has not already returned.
   */
  returned(leases: readonly LeaseId[]): UpFrame & { type: 'returned' } {
    const batchOf = (lease: LeaseId) => this.waiting.find(({ from, to }) => from <= lease && lease < to);
    const fresh = leases.filter((lease) => this.contested.has(lease) || batchOf(lease));
    for (const lease of fresh) {
      this.contested.delete(lease);
      const batch = batchOf(lease);
      // A lease that is still tracked comes from an unhealthy worker, which returns the rest of its batch as well.
      if (batch) batch.to = lease;
    }
    this.waiting = this.waiting.filter(({ from, to }) => from < to);
    // The worker reports leases in order, so it must have started any contested lease below the first that it returns.
    for (const lease of this.contested) {
      if (lease < (leases[0] as LeaseId)) this.contested.delete(lease);
    }
    return { type: 'returned', leases: fresh, isPart: this.contested.size > 0 };
  }

  /** Forgets the batches that the worker has passed. Returns the first lease that it has not reserved. */
  private prune(near: LeaseId): LeaseId {
    const reserved = leaseOf(this.shared.load(RESERVED), near);
    this.waiting = this.waiting.filter(({ to }) => to > reserved);
    this.pruneAt = 2 * this.waiting.length + PRUNE_AT;
    return reserved;
  }
}

/** The first of the two cells, `from` and `to`, that a revocation has in the ring buffer. */
export const revocationCell = (revocation: number): number =>
  REVOCATIONS + 1 + 2 * (revocation & (MAX_REVOCATIONS - 1));

/** A cell holds the lowest 32 bits of a lease. Returns the lease with these bits that is closest to `near`. */
export const leaseOf = (cell: number, near: LeaseId): LeaseId => near + ((cell - near) | 0);
