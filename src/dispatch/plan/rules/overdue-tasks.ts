import type { Command } from '../model/events-and-commands.js';
import type { PlanState, WorkerLedger } from '../model/plan-state.js';
import { revoke } from './work-stealing.js';

/** Returns the ms between two reviews. The two batches of a worker fit, even if it shares its processor for a while. */
const reviewMs = ({ targetMs }: PlanState): number => 3 * targetMs + 8;

/**
 * Takes back the tasks that have waited in a worker since the review before, whether or not another worker is free.
 * They were sent ahead because the tasks before them seemed short. In the queue, a more urgent task can pass them.
 *
 * Returns when to review again, if tasks may wait in a worker.
 */
export function revokeOverdue(state: PlanState, commands: Command[]): number | undefined {
  const { totals, now } = state;
  // A batch size that was asked for stands, and under a rate limit nothing is sent ahead.
  if (state.batch !== 'auto' || state.rateLimiter || totals.unanswered === totals.busy) state.reviewAt = undefined;
  else if (state.reviewAt === undefined ? state.changed.workers.length > 0 : now >= state.reviewAt) {
    const mayWait = state.reviewAt === undefined || reviewWorkers(state, commands);
    state.reviewAt = mayWait ? now + reviewMs(state) : undefined;
  }
  return state.reviewAt;
}

/** Returns whether a worker must be reviewed again. */
function reviewWorkers(state: PlanState, commands: Command[]): boolean {
  // A task that blocks its thread also holds up those for the other slots. They are better off only with an idle worker.
  const kept = state.totals.busy < state.workers.size ? 1 : state.concurrency;
  let mayWait = false;
  for (const worker of state.workers.values()) {
    if (worker.unanswered <= kept || worker.isTerminating || worker.nextLease === worker.notRevocableBefore) continue;
    mayWait = true;
    if (worker.pendingRevocations === 0 && heldSinceReview(worker) > kept)
      revoke(state, worker, worker.unanswered - kept, commands);
    worker.reviewedBefore = worker.nextLease;
  }
  return mayWait;
}

const heldSinceReview = ({ openLeases, firstOpenLease, reviewedBefore }: WorkerLedger): number =>
  openLeases.slice(0, Math.max(0, reviewedBefore - firstOpenLease)).filter(Boolean).length;
