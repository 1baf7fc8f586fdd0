import { describeThrown } from '../base/errors/describe-thrown.js';
import type { RunningLease } from '../base/wire/shared-lease-state.js';
import type { Loss } from './link/link.js';

/** Number of failures in a row after which a slot is down. */
export const MAX_FAILURES = 3;
/** The failures of a slot expire when its worker has been ready for so long, and holds no task. */
export const STABLE_MS = 1_000;
const INITIAL_DELAY_MS = 50;
const MAX_DELAY_MS = 5_000;

/**
 * Returns the milliseconds until a lost worker is replaced: capped exponential backoff, with the "equal jitter" of
 * Marc Brooker's "Exponential Backoff And Jitter" (2015) once the slot is down. Only failures of the worker itself
 * count: at its start, or while it ran no task. If a task caused the loss, it counts against the task.
 *
 * @param failures - number of failures of this slot in a row, including this one; 0 if a task caused the loss
 * @param jitter - from 0 to 1
 */
export const restartDelay = (failures: number, jitter = 0): number =>
  failures <= 1 ? 0 : Math.ceil(Math.min(MAX_DELAY_MS, INITIAL_DELAY_MS * 2 ** (failures - 2)) * (1 - jitter / 2));

export const describeLoss = ({ reason, cause }: Loss): string =>
  cause === undefined ? reason : `${reason} (${describeThrown(cause)})`;

/**
 * Whether a worker was lost by itself, not because of a task.
 *
 * @param inHand - number of its unanswered tasks; used only if it is unknown which tasks were running
 */
export function isOwnFault(loss: Loss, running: readonly RunningLease[] | undefined, inHand: number): boolean {
  if (loss.forced) return false;
  return loss.atStart || (running ? running.length : inHand) === 0;
}

/**
 * Builds the loss of a worker that was terminated because of a task. `seen` is set if it was lost in another way
 * meanwhile.
 */
export function forcedLoss(what: string, seen?: Loss): Loss {
  return { reason: what, exitCode: seen?.exitCode, cause: seen?.cause, atStart: false, forced: true };
}
