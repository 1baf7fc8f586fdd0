// The worker's side of `leases.ts`: it records what runs, reads aborts and credit, and reserves tasks.

import type { LeaseId } from '../../task.js';
import {
  ABORTED,
  CELLS,
  CREDIT,
  CREDITED,
  type LeaseBlock,
  type LeaseRange,
  leaseOf,
  NO_LEASE,
  revocationCell,
  SINCE,
  tagOf,
  WAITS,
} from './leases.js';
import { RESERVED, REVOCATIONS, REVOCATIONS_READ, type SharedCells } from './shared-memory.js';

/**
 * Records in shared memory that a lease (a dispatched task) is running in a concurrency slot of the worker.
 *
 * @param at - start time by the pool's clock
 */
export function markStarted(block: LeaseBlock | undefined, slot: number, lease: LeaseId, at: number): void {
  if (!block) return;
  // The time is written before the tag, so a reader that sees the tag also sees its time.
  // It is rounded up and the current time is rounded down, so no timeout fires early.
  const since = Math.ceil(at) | 0;
  const isSameTime = block[slot * CELLS + SINCE] === since;
  block[slot * CELLS + SINCE] = since;
  block[slot * CELLS + WAITS] = 0;
  // An atomic store keeps the tag after the time, but is slow. Tiny tasks mostly find the time unchanged, and can do
  // without.
  if (isSameTime) block[slot * CELLS] = tagOf(lease);
  else Atomics.store(block, slot * CELLS, tagOf(lease));
}

export function markEnded(block: LeaseBlock | undefined, slot: number): void {
  if (block) block[slot * CELLS] = NO_LEASE;
}

/**
 * Stops the clock of `timeout` for the lease in a slot, while its generator waits for credit after `runTime` ms. The
 * cell holds that time plus 1, because 0 means that the lease is not waiting.
 */
export function pauseTimer(block: LeaseBlock | undefined, slot: number, runTime: number): void {
  if (block) Atomics.store(block, slot * CELLS + WAITS, Math.max(0, runTime) + 1);
}

/** Resumes the running time of the lease in a slot, after a pause of `ms`. */
export function resumeTimer(block: LeaseBlock | undefined, slot: number, ms: number): void {
  if (!block) return;
  block[slot * CELLS + SINCE] = (block[slot * CELLS + SINCE] as number) + ms;
  Atomics.store(block, slot * CELLS + WAITS, 0);
}

/** Whether the pool has marked the lease in a slot as aborted. */
export function isAborted(block: LeaseBlock | undefined, slot: number, lease: LeaseId): boolean {
  return block !== undefined && Atomics.load(block, slot * CELLS + ABORTED) === tagOf(lease);
}

/** Returns how many streamed results the pool has allowed for the lease in a slot, or 0. */
export function creditOf(block: LeaseBlock | undefined, slot: number, lease: LeaseId): number {
  const at = slot * CELLS;
  return block && Atomics.load(block, at + CREDITED) === tagOf(lease) ? Atomics.load(block, at + CREDIT) : 0;
}

/**
 * The worker's side of revocation, with which the main thread takes back tasks that have not started. As in Dekker's
 * algorithm, each side first writes what it wants and then reads what the other wants, so at least one of them sees a
 * conflict. That needs no compare-and-exchange, which is unavailable where a file emulates shared memory.
 */
export class TaskReservations {
  /** The number of revocations that have been read. Like its cell, it wraps around at 32 bits. */
  private read = 0;
  private revoked: LeaseRange[] = [];
  private readonly shared: SharedCells;

  constructor(shared: SharedCells) {
    this.shared = shared;
  }

  /** Reserves a lease, which must be higher than all earlier ones. Returns false if the main thread has revoked it. */
  reserve(lease: LeaseId): boolean {
    const { shared } = this;
    shared.store(RESERVED, lease + 1);
    const count = shared.load(REVOCATIONS);
    // Usually there is no new revocation, and no earlier one is left to check.
    if (count === this.read && this.revoked.length === 0) return true;
    for (; this.read !== count; this.read = (this.read + 1) | 0) {
      const cell = revocationCell(this.read);
      this.revoked.push({ from: leaseOf(shared.load(cell), lease), to: leaseOf(shared.load(cell + 1), lease) });
    }
    shared.store(REVOCATIONS_READ, count);
    // Forget the ranges that lie behind this lease. It is free if all the others begin after it.
    this.revoked = this.revoked.filter(({ to }) => to > lease);
    return this.revoked.every(({ from }) => from > lease);
  }
}
