import type { Task } from '../../../base/contract/task.js';
import { taskError } from '../../task-errors.js';
import { failForGood, recordFailure } from '../events/fail-attempt.js';
import { activeOrder, isHead } from '../model/advance-ordered-head.js';
import { markFeedChanged, markWorkerChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import { lockKeys } from '../model/keys-of-abandoned-tasks.js';
import { serves } from '../model/lanes.js';
import { abandonLeases } from '../model/leases.js';
import type { OwnProgress } from '../model/own-task.js';
import { ABANDONED, type Feed, type PlanState, type WorkerLedger } from '../model/plan-state.js';
import { remainingByRate } from '../model/rate-limiter.js';
import { releaseResultCredit, resultRoom } from '../model/result-room.js';
import { hasAbandoned } from '../model/running-totals.js';
import { settleCharge } from './fairness.js';
import { nextReadyTask, workersBelow } from './ready-tasks.js';
import { distributeLeftoverCredit } from './result-credit.js';
import { avoids, takerOf, waitingHead } from './retry-elsewhere.js';

/**
 * Makes room in a worker for the head of an ordered feed; without a slot, the tasks that wait for the head would wait
 * forever. If the head has no slot, and a task that waits behind a head holds one, that task is preempted. Its results,
 * none of which has reached the consumer, are discarded, and it runs again later, or fails if it has moved something.
 *
 * Call this for heads that are `in hand` before tasks are handed out, so that the preempted task can take any free
 * slot, and for `queued` heads afterwards.
 *
 * Returns whether a task was preempted: more tasks may then be ready to be handed out.
 */
export function preemptForHead(state: PlanState, heads: 'in hand' | 'queued', commands: Command[]): boolean {
  if (heads === 'in hand') trackOrderedFeeds(state);
  if (state.emittingOrderedFeeds.size === 0 || state.paused || remainingByRate(state.rateLimiter) === 0) return false;
  if (hasAbandoned(state) && isSlotBeingFreed(state)) return false;
  for (const id of state.emittingOrderedFeeds) {
    const feed = state.feeds.get(id);
    const victim = feed && (heads === 'in hand' ? victimForRunningHead(state, feed) : victimForQueuedHead(state, feed));
    if (!victim) continue;
    preemptTask(state, victim, commands);
    return true;
  }
  return false;
}

/** Updates `inOrder`. Only a feed with in-flight tasks that have sent results can block itself. */
function trackOrderedFeeds({ changed, emittingOrderedFeeds }: PlanState): void {
  const { feeds } = changed;
  for (const feed of feeds) {
    if (feed.emittingTasks.size > 0 && activeOrder(feed)) emittingOrderedFeeds.add(feed.id);
    else emittingOrderedFeeds.delete(feed.id);
  }
}

/**
 * Whether a task that has started was told to give up and will free its slot. A task that has not started frees none,
 * and may have to wait itself.
 */
function isSlotBeingFreed({ workers, concurrency }: PlanState): boolean {
  for (const { openLeases, abandoned } of workers.values()) {
    if (abandoned.size === 0) continue;
    const begun = openLeases.filter((entry) => entry !== undefined).slice(0, concurrency);
    if (begun.includes(ABANDONED)) return true;
  }
  return false;
}

/** Returns the task to preempt for a head that waits behind others in a worker. */
function victimForRunningHead(state: PlanState, feed: Feed): Task | undefined {
  const head = feed.order?.inFlight.get(feed.order.head);
  const worker = state.workers.get(head?.several?.worker as number);
  return head && worker && isBehind(state, worker, head) ? findVictim(state, (each) => each === worker) : undefined;
}

/**
 * Returns the task to preempt for a queued head that finds no slot, or for a suspect of any feed that finds no idle
 * worker. Nothing else is handed out until the suspect is.
 */
function victimForQueuedHead(state: PlanState, feed: Feed): Task | undefined {
  const retry = waitingHead(state, feed);
  if (retry && !takerOf(state, retry))
    return findVictim(state, (each) => each.accepting && serves(each, feed.lane) && !avoids(state, retry, each));
  const next = nextReadyTask(feed, resultRoom(feed));
  if (!next || !isHead(feed, next)) return undefined;
  return hasSlotFor(state, feed, next) && !isBlockedBySuspect(state, feed)
    ? undefined
    : findVictim(state, (each) => serves(each, feed.lane));
}

/** True if the feed whose turn it is has a suspect to hand out, and no worker is idle. */
function isBlockedBySuspect(state: PlanState, blocked: Feed): boolean {
  const { first } = (blocked.lane ?? state).feedRanking;
  const feed = first === undefined ? undefined : state.feeds.get(first);
  const next = feed && nextReadyTask(feed, resultRoom(feed));
  return next?.suspect === true && !hasSlotFor(state, blocked, next);
}

/** Whether any worker has room for the task. A suspect needs an idle worker. */
const hasSlotFor = (state: PlanState, { lane }: Feed, { suspect }: Task): boolean =>
  workersBelow(state, lane, suspect ? 1 : state.concurrency).length > 0;

/** True if the task has not started because the tasks before it fill all slots of the worker. */
function isBehind({ concurrency }: PlanState, { openLeases }: WorkerLedger, task: Task): boolean {
  let before = 0;
  for (const entry of openLeases.slice(0, openLeases.indexOf(task))) if (entry !== undefined) before++;
  return before >= concurrency;
}

/**
 * Finds a task that waits for credit and is not the head of its feed, in the least loaded worker that `fits`.
 * Of several, it takes the newest.
 */
function findVictim(state: PlanState, fits: (worker: WorkerLedger) => boolean): Task | undefined {
  let victim: Task | undefined;
  let least = Number.POSITIVE_INFINITY;
  for (const id of state.emittingOrderedFeeds) {
    const feed = state.feeds.get(id) as Feed;
    for (const task of feed.emittingTasks) {
      const { several } = task;
      const worker = several && state.workers.get(several.worker);
      if (!worker || worker.isTerminating || several.received < several.allowed || isHead(feed, task)) continue;
      if (!fits(worker)) continue;
      const isBetter = worker.unanswered < least || (worker.unanswered === least && task.id > (victim?.id ?? 0));
      if (isBetter) [victim, least] = [task, worker.unanswered];
    }
  }
  return victim;
}

export function preemptTask(state: PlanState, task: Task, commands: Command[]): void {
  const feed = state.feeds.get(task.feed) as Feed;
  const several = task.several as OwnProgress;
  const worker = state.workers.get(several.worker) as WorkerLedger;
  markFeedChanged(state, feed);
  markWorkerChanged(state, worker);
  const abandoned = abandonLeases(worker, [several.lease], { at: state.now, graceMs: state.grace });
  const failure = task.moved && { error: taskError(task, new Error(MOVED)), workerId: worker.id };
  const last = failure && recordFailure(state, feed, task, { ...failure, ranMs: state.now - task.leasedAt });
  if (!last) {
    settleCharge(state, feed, 1, undefined);
    releaseResultCredit(feed, task);
  }
  feed.unconsumed -= several.received;
  several.delivered -= several.received;
  commands.push({ type: 'abort', worker: worker.id, leases: abandoned.leases, reason: PREEMPTED });
  commands.push({ type: 'discard', feed: feed.id, task, count: several.received });
  lockKeys(state, worker, abandoned);
  const held = feed.lockedKeys.get(task);
  if (last) failForGood(feed, task, last, commands);
  else if (held) {
    // A task with a key does not run again before its worker has given it up.
    held.isDue = true;
    feed.waitingRetry.add(task);
  } else feed.queue.putBack([task]);
  distributeLeftoverCredit(state, [feed], commands);
}

const PREEMPTED = new Error('the task makes way for the one whose turn it is, and is run again');
const MOVED = 'it had to make way for another task, and cannot run again because of what it transferred';
