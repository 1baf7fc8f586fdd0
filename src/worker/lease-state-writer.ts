import {
  ABORTED,
  CELLS,
  CREDIT,
  CREDITED,
  type LeaseBlock,
  SINCE,
  tagOf,
  WAITS,
} from '../base/protocol/shared-lease-state.js';
import type { LeaseId } from '../base/types/task.js';

/**
 * Records in shared memory that a lease (a dispatched task) is running in a place (a concurrency slot of the worker).
 *
 * @param at - start time by the pool's clock
 */
export function markStarted(block: LeaseBlock | undefined, place: number, lease: LeaseId, at: number): void {
  if (!block) return;
  // The time is written before the tag, so a reader that sees the tag also sees its time.
  // It is rounded up and the current time is rounded down, so no timeout fires early.
  const since = Math.ceil(at) | 0;
  const isSameTime = block[place * CELLS + SINCE] === since;
  block[place * CELLS + SINCE] = since;
  block[place * CELLS + WAITS] = 0;
  if (isSameTime) block[place * CELLS] = tagOf(lease);
  else Atomics.store(block, place * CELLS, tagOf(lease));
}

export function markEnded(block: LeaseBlock | undefined, place: number): void {
  if (block) block[place * CELLS] = 0;
}

/** Pauses the running time of the lease in a place, which has run for `runTime`. */
export function pauseTimer(block: LeaseBlock | undefined, place: number, runTime: number): void {
  if (block) Atomics.store(block, place * CELLS + WAITS, Math.max(0, runTime) + 1);
}

/** Resumes the running time of the lease in a place, after a pause of `ms`. */
export function resumeTimer(block: LeaseBlock | undefined, place: number, ms: number): void {
  if (!block) return;
  block[place * CELLS + SINCE] = (block[place * CELLS + SINCE] as number) + ms;
  Atomics.store(block, place * CELLS + WAITS, 0);
}

/** Whether the pool has marked the lease in a place as aborted. */
export function isAborted(block: LeaseBlock | undefined, place: number, lease: LeaseId): boolean {
  return block !== undefined && Atomics.load(block, place * CELLS + ABORTED) === tagOf(lease);
}

/** Returns how many streamed results the pool has allowed for the lease in a place, or 0. */
export function creditOf(block: LeaseBlock | undefined, place: number, lease: LeaseId): number {
  const at = place * CELLS;
  return block && Atomics.load(block, at + CREDITED) === tagOf(lease) ? Atomics.load(block, at + CREDIT) : 0;
}
