import type { LeaseId } from '../contract/task.js';
import type { WorkerInit } from '../wire/handshake.js';
import {
  ABORTED,
  CELLS,
  type LeaseBlock,
  placesEnd,
  SEVERAL_ANSWERS,
  SINCE,
  tagOf,
  WAITS,
} from '../wire/shared-lease-state.js';
import type { UpFrame } from '../wire/worker-frames.js';
import type { Post } from './outbox.js';

/**
 * Records that a lease runs in a place.
 *
 * @param at - start time by the pool's clock
 */
export function markBegun(block: LeaseBlock | undefined, place: number, lease: LeaseId, at: number): void {
  if (!block) return;
  // The time is written before the tag, so a reader that sees the tag also sees its time.
  // It is rounded up and the current time is rounded down, so no timeout fires early.
  block[place * CELLS + SINCE] = Math.ceil(at);
  block[place * CELLS + WAITS] = 0;
  Atomics.store(block, place * CELLS, tagOf(lease));
}

/** Records that the next task of a group runs in a place. It has the same start time, so the order of writes does not matter. */
export function markNext(block: LeaseBlock | undefined, place: number, lease: LeaseId): void {
  if (block) block[place * CELLS] = tagOf(lease);
}

export function markEnded(block: LeaseBlock | undefined, place: number): void {
  if (block) Atomics.store(block, place * CELLS, 0);
}

/** Pauses the running time of the lease in a place. */
export function pauseTimer(block: LeaseBlock | undefined, place: number): void {
  if (block) Atomics.store(block, place * CELLS + WAITS, 1);
}

/** Resumes the running time of the lease in a place, after a pause of `ms`. */
export function resumeTimer(block: LeaseBlock | undefined, place: number, ms: number): void {
  if (!block) return;
  block[place * CELLS + SINCE] = (block[place * CELLS + SINCE] as number) + ms;
  Atomics.store(block, place * CELLS + WAITS, 0);
}

/** Whether the link has marked the lease in a place as aborted. */
export function isAborted(block: LeaseBlock | undefined, place: number, lease: LeaseId): boolean {
  return block !== undefined && Atomics.load(block, place * CELLS + ABORTED) === tagOf(lease);
}

/**
 * Records that an answer is being sent. Copying it may take long and may run user code (getters).
 *
 * @param lease - the lease that is answered; undefined if the frame answers several
 */
function answering(block: LeaseBlock | undefined, lease: LeaseId | undefined, at: number): void {
  if (!block) return;
  block[placesEnd(block) + 1] = Math.ceil(at);
  Atomics.store(block, placesEnd(block), lease === undefined ? SEVERAL_ANSWERS : tagOf(lease));
}

/** Records that the answer was sent, or that sending it failed. */
function answerSent(block: LeaseBlock | undefined): void {
  if (block) Atomics.store(block, placesEnd(block), 0);
}

/** Wraps `post` to record in the lease block which answer is being sent. Copying an answer may kill the worker, and the link must know which task caused it. */
export function trackedPost(
  post: Post,
  { block, leaseFile }: Pick<WorkerInit, 'block' | 'leaseFile'>,
  now: () => number,
): Post {
  return (frame, transfer) => {
    const lease = onlyLease(frame);
    answering(block, lease, now());
    // A single answer need not be recorded: its task is still there as running.
    if (lease === undefined) leaseFile?.save();
    try {
      post(frame, transfer);
    } finally {
      answerSent(block);
    }
  };
}

/** The lease that a frame answers; undefined unless there is exactly one. */
function onlyLease(frame: UpFrame): LeaseId | undefined {
  if (frame.type === 'progress') return frame.lease;
  if (frame.type === 'parts') return frame.runs.length === 1 ? frame.runs[0]?.[0] : undefined;
  if (frame.type !== 'outcomes' || frame.values.length !== 1) return undefined;
  return typeof frame.leases === 'number' ? frame.leases : frame.leases[0];
}
