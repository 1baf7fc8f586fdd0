import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import { resultRoom } from '../model/result-room.js';
import { isShort, maxBatch, minTasksPerMessage } from '../model/task-cost.js';
import { isHeld } from '../model/worker-ledger.js';
import { readyCount } from './ready-tasks.js';

/**
 * A worker is late if it should have finished longer ago than this, in ms. The message round trip takes some of that
 * time.
 */
const LATE_MS = 1;

/** Returns how many tasks of a feed a worker may be given now; 0 for none. */
export function batchFor(state: PlanState, feed: Feed, worker: WorkerLedger): number {
  const { concurrency, workers } = state;
  const { unanswered } = worker;
  if (unanswered === 0 && feed.queue.size === 1) return 1;
  const isAhead = unanswered >= concurrency;
  if (isAhead && !hasPrefetchRoom(state, feed, unanswered)) return 0;
  const canWait = (isAhead || canPrefetch(state, feed)) && canQueueBehind(state, feed, worker);
  if (isAhead && !canWait) return 0;
  const batch = batchOf(state, feed);
  const depth = canWait ? Math.max(concurrency, 2 * batch) : concurrency;
  const limit = Math.min(batch, depth - unanswered);
  if (isAhead && expectsTasks(feed)) return limit;
  // Near the end of a feed, split the rest evenly instead of giving it to the first worker.
  const sharers = expectsTasks(feed) ? freeWorkers(state) : 2 * workers.size;
  return Math.min(limit, Math.max(minBatch(state, feed), Math.ceil(readyCount(feed) / sharers)));
}

/**
 * Whether the feed allows a batch to be sent ahead to a worker that holds `unanswered` tasks. If it does not, it does
 * not for workers that hold more.
 */
export function hasPrefetchRoom(state: PlanState, feed: Feed, unanswered: number): boolean {
  if (!canPrefetch(state, feed)) return false;
  const batch = batchOf(state, feed);
  // Do not refill the room that a small answer left, or a batch that was split once would stay split.
  if (2 * (Math.max(state.concurrency, 2 * batch) - unanswered) <= batch) return false;
  if (!expectsTasks(feed)) return true;
  // If more tasks are expected, wait until there are enough for a message.
  // For `run()` calls it is unknown whether more will come. If a few callers wait for their results, one more task
  // behind the one that runs saves their workers a pause.
  const waiting = readyCount(feed);
  return (
    waiting * 2 >= evenBatch(state, feed) ||
    (feed.maxUnsettled === 0 && waiting >= Math.min(unanswered, minBatch(state, feed)))
  );
}

/** Whether a feed has so much room for results that no task waits for more. Results that are taken then need no new plan. */
export const hasAmpleRoom = (state: PlanState, feed: Feed): boolean =>
  !feed.isMultiResult &&
  !feed.order &&
  resultRoom(feed) >= Math.max(feed.resultCapacity / 2, 2 * fullBatch(state, feed));

const expectsTasks = ({ sourceOpen, draining }: Feed): boolean => sourceOpen && !draining;

const fullBatch = ({ batch, concurrency }: PlanState, feed: Feed): number =>
  (batch === 'auto' ? feed.batch : batch) * concurrency;

/** Returns the batch size at which `maxUnsettled` tasks make two batches for each worker. */
function evenBatch(state: PlanState, feed: Feed): number {
  const full = fullBatch(state, feed);
  if (!expectsTasks(feed) || feed.maxUnsettled === 0) return full;
  const even = Math.ceil(feed.maxUnsettled / (2 * state.workers.size));
  return even >= full ? full : Math.min(full, Math.max(minBatch(state, feed), even));
}

const batchOf = (state: PlanState, feed: Feed): number =>
  state.batch === 'auto' ? evenBatch(state, feed) : fullBatch(state, feed);

/**
 * Whether a second batch of the feed may be sent behind the tasks that a worker holds, to hide the message round trip.
 * Never with a rate limit.
 *
 * Without lease blocks, the time limit of a task counts from when it is handed out, so the task must start then. Tasks
 * that cannot be taken back, or only when the worker's solver yields its thread, must not wait behind long tasks.
 */
function canPrefetch(state: PlanState, feed: Feed): boolean {
  if (state.rateLimiter || feed.queue.startsAtOnce || (feed.hasTimeouts && !state.canSeeRunning)) return false;
  return fullBatch(state, feed) > state.concurrency || isShort(state, feed);
}

/**
 * Whether tasks may wait behind those that a worker holds. They may not wait behind an abandoned task, because the
 * worker may be terminated with it, nor behind a long task or one that takes longer than expected.
 */
function canQueueBehind(state: PlanState, feed: Feed, worker: WorkerLedger): boolean {
  if (worker.abandoned.size > 0) return false;
  if (worker.unanswered === 0) return true;
  // The tasks in the worker may be waiting for the one that would be sent.
  if (feed.order && isHeld(worker, state.concurrency)) return false;
  const leftMs = worker.busyUntil - state.now;
  const isDueSoon = leftMs <= 2 * state.targetMs;
  return isDueSoon && leftMs >= -LATE_MS && !holdsLongTask(state, feed, worker);
}

/**
 * Returns how many tasks of a feed are worth a message. It is at most a full batch, and at most half of what the feed
 * may have in progress, so that one message can be prepared or answered while another runs.
 */
export function minBatch(state: PlanState, feed: Feed): number {
  const { serviceMs, maxUnsettled, resultCapacity } = feed;
  const minimum = Math.min(minTasksPerMessage(serviceMs), maxBatch(state, feed));
  return maxUnsettled > 0 ? Math.min(minimum, Math.ceil(Math.min(maxUnsettled, resultCapacity) / 2)) : minimum;
}

/**
 * Whether a worker holds a long task of another feed. Nothing is sent behind a long task, so only the last task must be
 * checked.
 */
function holdsLongTask(state: PlanState, feed: Feed, worker: WorkerLedger): boolean {
  const last = worker.openLeases.at(-1);
  const other = typeof last === 'object' && last.feed !== feed.id ? state.feeds.get(last.feed) : undefined;
  return other !== undefined && state.batch === 'auto' && !isShort(state, other);
}

/** Returns how many workers could start a task at once, but at least 1. */
const freeWorkers = ({ totals }: PlanState): number => Math.max(1, totals.free);
