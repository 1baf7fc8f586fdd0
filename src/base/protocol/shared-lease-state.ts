import type { LeaseId } from '../types/task.js';
import type { SharedMemory } from './shared-memory.js';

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
  /** Start time in milliseconds of the pool's clock, rounded up and truncated to 32 bits. Use `elapsedMs` to read it. */
  readonly since: number;
  /** Set while the lease waits for credit: its running time in ms, which does not advance during the wait. */
  readonly waitsAfterMs?: number;
}

/** Number of cells for each slot. The constants below are offsets in them; the tag is at 0. */
export const CELLS = 6;
export const SINCE = 1;
export const ABORTED = 2;
export const WAITS = 3;
export const CREDITED = 4;
export const CREDIT = 5;

const MAX_TAG = 2 ** 31 - 1;

/** The tag of a lease in the block. Lease numbers grow without limit, so they are reduced to 31 bits. Tags are still unique: no worker has two billion open leases. */
export const tagOf = (lease: LeaseId): number => (lease < MAX_TAG ? lease : lease % MAX_TAG) + 1;

/** Emulates shared memory with a file, for a worker process. The file outlives the worker. */
export interface LeaseFile extends SharedMemory {
  readonly block: LeaseBlock;
  /** Writes the block and the cells that have changed. `load` does that as well. */
  save(): void;
  /** Returns a block with the cells that the main thread writes: aborts and credit. */
  controlBlock(): LeaseBlock;
}

/** Number of cells in a block. */
export const lengthOfBlock = (slots: number): number => slots * CELLS;

/** Allocates a block with one slot for each task that a worker may run at the same time; undefined if memory cannot be shared. */
export function createLeaseBlock(slots: number): LeaseBlock | undefined {
  if (typeof SharedArrayBuffer === 'undefined') return undefined;
  return new Int32Array(new SharedArrayBuffer(lengthOfBlock(slots) * Int32Array.BYTES_PER_ELEMENT));
}

/** The running leases; undefined without a block. */
export function runningLeases(block: LeaseBlock | undefined): RunningLease[] | undefined {
  if (!block) return undefined;
  const running: RunningLease[] = [];
  for (let at = 0; at < block.length; at += CELLS) {
    const tag = Atomics.load(block, at);
    if (tag === 0) continue;
    const waits = Atomics.load(block, at + WAITS);
    const since = block[at + SINCE] as number;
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
    if (tag !== 0 && (tags === undefined || tags.includes(tag))) Atomics.store(block, at + ABORTED, tag);
  }
}

/** Tells a running lease how many results it may send in total. */
export function markCredit(block: LeaseBlock | undefined, lease: LeaseId, until: number): void {
  if (!block) return;
  for (let at = 0; at < block.length; at += CELLS) {
    if (Atomics.load(block, at) !== tagOf(lease)) continue;
    // Write the tag last, so that a lease never reads its predecessor's credit. Truncation to 32 bits can only lower a
    // credit.
    Atomics.store(block, at + CREDIT, until);
    Atomics.store(block, at + CREDITED, tagOf(lease));
  }
}
