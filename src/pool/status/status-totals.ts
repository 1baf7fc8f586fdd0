import type { Phase, PoolStatus, SolverStatus } from '../../base/contract/pool-status.js';
import type { StreamId } from '../../base/contract/task.js';
import type { PlanView, SolverLedger } from '../../dispatch/plan/model/plan-state.js';
import type { FeedView, View } from '../../dispatch/plan/model/view.js';
import { withText } from './status-text.js';
import type { PlainStatus } from './throughput.js';

/** Adds up the counts of a pool's status. `totals` returns the number of tasks that was announced for a stream. */
export function statusOf(
  phase: Phase,
  state: PlanView,
  totals: (feed: StreamId) => number | undefined,
  rest: Pick<PlainStatus, 'closing' | 'dropped' | 'lostWorkers' | 'lingering' | 'workers'>,
): Omit<PlainStatus, 'queuedMs' | 'ranMs'> {
  const sum = closedCounts(state);
  let total: number | undefined = sum.pulled + sum.enqueued;
  for (const feed of state.feeds.values()) {
    addFeed(sum, feed);
    // Calls have no scheduler.
    const isKnown = !feed.sourceOpen || feed.draining || feed.maxUnsettled === 0;
    const expected = isKnown ? feed.pulled : totals(feed.id);
    total =
      total === undefined || expected === undefined
        ? undefined
        : total + Math.max(expected, feed.pulled) + feed.enqueued;
  }
  return { phase, paused: state.paused, ...sum, total, ...rest };
}

/** How many tasks are in each state. */
export type TaskCounts = Record<Exclude<keyof SolverStatus, 'queuedMs' | 'ranMs'>, number>;

/** Adds up the counts of each named solver. */
export function countsBySolver(
  { solvers, feeds }: PlanView,
  offered: readonly string[] | undefined,
): Map<string, TaskCounts> {
  const sums = new Map([...solvers].map(([name, ledger]) => [name, closedCounts(ledger)]));
  if (sums.size === 0) return sums;
  for (const feed of feeds.values()) if (feed.solver !== undefined) addFeed(sums.get(feed.solver) as TaskCounts, feed);
  // A name may have been used before it was known to be wrong.
  for (const name of sums.keys()) if (offered && !offered.includes(name)) sums.delete(name);
  return sums;
}

const closedCounts = ({ closedFeedCounts }: View<SolverLedger>): TaskCounts => ({
  ...closedFeedCounts,
  queued: 0,
  inFlight: 0,
  waitingRetry: 0,
});

function addFeed(sum: TaskCounts, feed: FeedView): void {
  sum.pulled += feed.pulled;
  sum.enqueued += feed.enqueued;
  const delayed = feed.delayed?.size ?? 0;
  sum.queued += feed.queue.size + delayed;
  sum.inFlight += feed.inFlight;
  sum.waitingRetry += feed.waitingRetry.size - delayed;
  sum.done += feed.done;
  sum.failed += feed.failed;
  sum.cancelled += feed.cancelled;
  sum.retried += feed.retried;
}

/** The status before anything has happened. */
export const INITIAL_STATUS: PoolStatus = withText({
  phase: 'new',
  closing: false,
  paused: false,
  pulled: 0,
  enqueued: 0,
  queued: 0,
  inFlight: 0,
  waitingRetry: 0,
  done: 0,
  failed: 0,
  cancelled: 0,
  retried: 0,
  dropped: 0,
  lostWorkers: 0,
  lingering: 0,
  total: undefined,
  rate: 0,
  etaMs: undefined,
  queuedMs: undefined,
  ranMs: undefined,
  workers: [],
  utilization: 0,
});
