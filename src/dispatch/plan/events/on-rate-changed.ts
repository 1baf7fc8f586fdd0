import type { Rate } from '../../../base/contract/pool-options.js';
import { markFeedChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import type { PlanState } from '../model/plan-state.js';
import { expireOld, newRateLimiter } from '../model/rate-limiter.js';
import { revoke } from '../rules/work-stealing.js';

/** Sets a new rate, or none. Attempts that count against the old rate count against the new one too. */
export function changeRate(state: PlanState, rate: Rate | undefined, commands: Command[]): void {
  const old = state.rateLimiter;
  state.rateLimiter = rate && { ...(old ?? newRateLimiter(rate)), ...rate };
  for (const feed of state.feeds.values()) markFeedChanged(state, feed);
  if (!state.rateLimiter) return;
  expireOld(state.rateLimiter, state.now);
  if (old) return;
  // Tasks that were sent ahead would begin whatever the rate says.
  for (const worker of state.workers.values()) {
    const count = worker.unanswered - state.concurrency;
    if (count > 0 && !worker.isTerminating && worker.pendingRevocations === 0) revoke(state, worker, count, commands);
  }
}
