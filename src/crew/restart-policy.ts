import type { RunningLease } from '../base/wire/shared-lease-state.js';
import type { Loss } from './link/link.js';

/** Number of failures in a row after which a slot stays empty. */
const MAX_FAILURES = 3;
const INITIAL_DELAY_MS = 50;

/** What to do about a slot whose worker was lost. */
export type Replacement = { readonly kind: 'start'; readonly afterMs: number } | { readonly kind: 'give-up' };

/**
 * Decides whether and when a lost worker is replaced. Only failures of the worker itself count: at its start, or while
 * it had no tasks. If a task caused the loss, it counts against the task.
 *
 * @param failures - number of failures of this slot in a row, including this one; 0 if a task caused the loss
 */
export function replacement(failures: number): Replacement {
  if (failures >= MAX_FAILURES) return { kind: 'give-up' };
  return { kind: 'start', afterMs: failures <= 1 ? 0 : INITIAL_DELAY_MS * 2 ** (failures - 2) };
}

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
