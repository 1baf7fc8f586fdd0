import type { Command } from '../model/events-and-commands.js';
import { type Feed, type PlanState, sourceDemand, unsettled } from '../model/plan-state.js';
import { solverLedger } from '../model/solver-ledger.js';
import { removeFromRanking } from './fairness.js';
import { updateTarget } from './long-batches.js';

/** Requests tasks from the sources of changed feeds that have room, and reports feeds that are over. */
export function replenish(state: PlanState, commands: Command[]): void {
  const { feeds } = state.changed;
  for (const feed of feeds) {
    if (feed.sourceOpen) {
      const count = sourceDemand(feed);
      if (count <= 0) continue;
      feed.credits += count;
      feed.pendingPulls++;
      commands.push({ type: 'pull', feed: feed.id, count });
    } else if (unsettled(feed) === 0) {
      closeFeed(state, feed);
      commands.push({ type: 'feed-over', feed: feed.id, counts: feed });
    }
  }
}

const COUNTER_NAMES = ['pulled', 'enqueued', 'done', 'failed', 'cancelled', 'retried'] as const;

function closeFeed(state: PlanState, feed: Feed): void {
  state.feeds.delete(feed.id);
  updateTarget(state);
  removeFromRanking(state, feed);
  state.emittingOrderedFeeds.delete(feed.id);
  for (const key of COUNTER_NAMES) state.closedFeedCounts[key] += feed[key];
  const ofSolver = solverLedger(state, feed.solver);
  if (ofSolver) for (const key of COUNTER_NAMES) ofSolver.closedFeedCounts[key] += feed[key];
}
