import type { Task, WorkerId } from '../../../base/contract/task.js';
import { activeOrder, isHead } from '../model/advance-ordered-head.js';
import { markWorkerChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import { assignLeases, extendBusyEstimate, recordLeases } from '../model/leases.js';
import { type Feed, forgetMoving, type PlanState, type WorkerLedger } from '../model/plan-state.js';
import { recordAssigned, remainingByRate } from '../model/rate-limiter.js';
import { resultRoom, resultRoomBehindHead } from '../model/result-room.js';
import { anyQueued, countWorker } from '../model/running-totals.js';
import { batchFor, hasPrefetchRoom } from './batch-size.js';
import { mostUrgent } from './call-priority.js';
import { coalesceSmallBatches } from './coalesce-small-batches.js';
import { chargeEstimate, nextFeed, updateRanking } from './fairness.js';
import { hasReadyFeed, hasReadyTask, nextReadyTask } from './ready-tasks.js';
import { grantResultCredit } from './result-credit.js';
import { avoids, takerOf, waitForOther } from './retry-elsewhere.js';

/**
 * Hands out queued tasks: first to idle workers, then to workers with a free slot. So no task waits behind another
 * while a slot is free. Call `prefetch` afterwards.
 *
 * Returns when to check again, if tasks are held back until then.
 */
export function assign(state: PlanState, commands: Command[]): number | undefined {
  // Do this even while nothing can be handed out. Otherwise all changes since then would have to be processed at once.
  const recheckAt = coalesceSmallBatches(state);
  updateRanking(state, hasReadyTask);
  if (state.paused || !anyQueued(state)) return undefined;
  if (state.totals.free === 0) return recheckAt;
  assignByLoad(state, 0, 1, commands);
  while (state.concurrency > 1 && fillSlots(state, commands));
  return recheckAt;
}

/** Sends workers one batch ahead, which waits behind the tasks they hold. */
export function prefetch(state: PlanState, commands: Command[]): void {
  // With a rate limit, tasks must start at once, because the time at which they are handed out is what counts.
  // And a retry that waits for a worker would never find one free.
  if (state.paused || state.rateLimiter || state.avoiding.size > 0 || !anyQueued(state)) return;
  assignByLoad(state, state.concurrency, Number.POSITIVE_INFINITY, commands);
}

/** Offers one batch to each worker with a free slot. Returns false if none was handed out. */
function fillSlots(state: PlanState, commands: Command[]): boolean {
  const before = commands.length;
  assignByLoad(state, 0, state.concurrency, commands);
  return commands.length > before;
}

/**
 * Offers one batch to each worker that holds at least `minLoad` and fewer than `loadLimit` tasks, the least loaded
 * first. Stops when nothing more can be handed out.
 */
function assignByLoad(state: PlanState, minLoad: number, loadLimit: number, commands: Command[]): void {
  while (offerRound(state, minLoad, loadLimit, commands) === 'again');
}

/** How a round of the workers goes on: with the next one, not at all, or from the start, because a retry has avoided a worker. */
type Round = 'next' | 'stop' | 'again';

function offerRound(state: PlanState, minLoad: number, loadLimit: number, commands: Command[]): Round {
  const { workersByLoad } = state;
  const before = commands.length;
  const end = workersByLoad.below(loadLimit);
  let round: Round = 'stop';
  for (let at = workersByLoad.below(minLoad); at < end; at++) {
    const worker = state.workers.get(workersByLoad.at(at) as WorkerId);
    round = worker ? assignBatch(state, worker, commands) : 'next';
    if (round !== 'next') break;
  }
  // Not all workers that have changed in this plan: there may be a round for each retry.
  for (let at = before; at < commands.length; at++) {
    const command = commands[at];
    if (command?.type === 'lease') countWorker(state, state.workers.get(command.worker) as WorkerLedger);
  }
  if (commands.length > before) state.totals.free = workersByLoad.below(state.concurrency);
  return round;
}

/** True if a task could be handed out now but for the rate limit. */
export function isRateLimited(state: PlanState): boolean {
  return (
    state.rateLimiter !== undefined && !state.paused && remainingByRate(state.rateLimiter) === 0 && hasReadyFeed(state)
  );
}

/**
 * Offers one batch to a worker. Returns `stop` if no worker can be given anything now. If the feed whose turn it is
 * cannot send tasks ahead, no other feed may do so either: its next task needs an idle worker.
 */
function assignBatch(state: PlanState, worker: WorkerLedger, commands: Command[]): Round {
  const feed = remainingByRate(state.rateLimiter) > 0 ? feedToServe(state) : undefined;
  const head = feed && nextReadyTask(feed, resultRoom(feed));
  if (!feed || !head) return 'stop';
  const inOrder = activeOrder(feed) !== undefined;
  // Room is reserved for the head of an ordered feed.
  const room = inOrder ? (isHead(feed, head) ? 1 : resultRoomBehindHead(feed)) : resultRoom(feed);
  if (!head.history || !avoids(state, head, worker)) return handOut(state, feed, head, room, worker, commands);
  if (worker.unanswered >= state.concurrency) return 'next';
  const taker = takerOf(state, head);
  if (taker) {
    const before = commands.length;
    const round = handOut(state, feed, head, room, taker, commands);
    return commands.length > before ? 'again' : round;
  }
  state.passedOver = head;
  waitForOther(state, feed.queue.take(1, room)[0] as Task, worker);
  state.passedOver = undefined;
  return 'again';
}

/** Gives a worker the next tasks of a feed, from `head` on, if it may have them. */
function handOut(
  state: PlanState,
  feed: Feed,
  head: Task,
  room: number,
  worker: WorkerLedger,
  commands: Command[],
): Round {
  const allowed = remainingByRate(state.rateLimiter);
  const { suspect } = head;
  // A suspect needs an idle worker, and all workers that follow are at least as busy.
  if (suspect && worker.unanswered > 0) return 'stop';
  // What is moved cannot be taken back, and is lost with its worker, so it must not wait there.
  if (head.moved && worker.unanswered >= state.concurrency) return 'stop';
  // A worker that does not give up a task is ended by force.
  if (head.moved && worker.abandoned.size > 0) return 'next';
  let admitted = allowed;
  for (const gate of state.gates) admitted = Math.min(admitted, gate.allowance(head));
  if (admitted === 0) return 'stop';
  const limit = Math.min(feed.movingTasks ? 1 : allowed, feed.isMultiResult ? room : allowed);
  const count = suspect ? 1 : Math.min(limit, admitted, batchFor(state, feed, worker), worker.remainingTasks);
  if (count <= 0) return hasPrefetchRoom(state, feed, worker.unanswered) ? 'next' : 'stop';
  const tasks = feed.queue.take(count, room);
  const end = feed.retried > 0 ? tasks.findIndex((task, at) => at > 0 && avoids(state, task, worker)) : -1;
  if (end > 0) feed.queue.putBack(tasks.splice(end));
  lease(state, feed, worker, tasks, commands);
  return end > 0 ? 'again' : 'next';
}

/** Returns the feed whose turn it is. */
function feedToServe(state: PlanState): Feed | undefined {
  const feed = nextFeed(state, hasReadyTask);
  return feed && state.rankedCalls ? mostUrgent(state, feed) : feed;
}

/** Hands tasks that were taken from the queue to a worker. */
function lease(state: PlanState, feed: Feed, worker: WorkerLedger, tasks: readonly Task[], commands: Command[]): void {
  markWorkerChanged(state, worker);
  forgetMoving(feed, tasks[0] as Task);
  worker.runsSuspect = (tasks[0] as Task).suspect;
  chargeEstimate(state, feed, tasks.length);
  recordFeedWorker(state, feed, worker);
  if (state.rateLimiter) recordAssigned(state.rateLimiter, tasks.length, state.now);
  const wasFree = worker.unanswered < state.concurrency;
  if (worker.unanswered === 0) worker.busySince = state.now;
  const first = assignLeases(worker, tasks);
  for (const gate of state.gates) gate.leased(worker, first, tasks);
  if (wasFree && worker.unanswered >= state.concurrency) state.totals.free--;
  if (feed.families.size > 0) recordLeases(worker, first, tasks);
  extendBusyEstimate(worker, tasks.length, (feed.serviceMs ?? 0) / state.concurrency, state.now);
  const credit = grantResultCredit(feed, worker, first, tasks);
  commands.push({ type: 'lease', worker: worker.id, feed: feed.id, first, tasks, credit });
}

/** Records that a worker was given tasks of the feed. Workers that are gone are removed from time to time. */
function recordFeedWorker({ workers }: PlanState, { workersUsed }: Feed, { id }: WorkerLedger): void {
  workersUsed.add(id);
  if (workersUsed.size <= 2 * workers.size) return;
  for (const each of workersUsed) if (!workers.has(each)) workersUsed.delete(each);
}
