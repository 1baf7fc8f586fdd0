import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { FeedId, Task, WorkerId } from '../../../base/contract/task.js';
import type { Router } from '../../queue/routing/router.js';
import type { RoutingQueue } from '../../queue/routing/routing-queue.js';
import { activeOrder, advanceHead } from '../model/advance-ordered-head.js';
import { changeFeed, markFeedChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import type { OwnTask } from '../model/own-task.js';
import { type Feed, isFeedClosed, type PlanState, type WorkerLedger } from '../model/plan-state.js';
import { resultRoom } from '../model/result-room.js';
import { updateTotals } from '../model/running-totals.js';
import { workersBelow } from './ready-tasks.js';

/** Brings the routing queues up to date, after the events of a plan and before tasks are handed out. */
export function advanceRouting(state: PlanState, router: Router, commands: Command[]): void {
  const { feeds, workers } = state.changed;
  const { timers, history } = router;
  for (let at = 0; at < workers.size; at++) {
    const { id, accepting } = workers.at(at);
    if (!accepting || !state.workers.has(id)) history.forget(id);
  }
  while (timers.least !== undefined && timers.least <= state.now) {
    changeFeed(state, timers.first as FeedId);
    timers.forget(timers.first as FeedId);
  }
  if (router.duplicates.size > 0) shareOutcomes(state, router, commands);
  markFeeds(state, router.touched);
  markFeeds(state, router.passing);
  for (let at = 0; at < feeds.size; at++) {
    const feed = feeds.at(at);
    if (!feed.routed) continue;
    feed.routed.advance();
    while (settleDuplicate(feed, feed.routed, commands));
  }
}

/** Marks these feeds as changed, and empties the set. */
export function markFeeds(state: PlanState, ids: Set<FeedId>): void {
  if (ids.size === 0) return;
  for (const id of ids) changeFeed(state, id);
  ids.clear();
}

/** Every outcome is a command, so the handlers of events need not know of duplicates. */
function shareOutcomes({ feeds }: PlanState, { duplicates }: Router, commands: Command[]): void {
  const children = new Map<Task, Set<Task>>();
  for (const command of commands) {
    if (!('feed' in command && feeds.get(command.feed)?.routed)) continue;
    if (command.type === 'fail') duplicates.settle(command.task, { failed: command.task });
    else if (command.type === 'cancel') for (const task of command.tasks) cancelMember(duplicates, task, commands);
    else if (command.type === 'enqueued') children.set(command.parent, new Set(command.tasks));
    else if (command.type === 'deliver') {
      const { worker, tasks, values } = command;
      for (const [i, task] of tasks.entries())
        duplicates.settle(task, { worker, value: values[i] }, children.get(task));
    }
  }
}

function cancelMember(duplicates: Router['duplicates'], task: Task, commands: Command[]): void {
  const leader = duplicates.cancel(task);
  if (leader) commands.push({ type: 'cancel-leader', ...leader });
}

/** Gives one duplicate the outcome of its leader. Returns false if there is none, or no room for it. */
function settleDuplicate(feed: Feed, queue: RoutingQueue, commands: Command[]): boolean {
  const answered = queue.takeAnswered(resultRoom(feed));
  if (!answered) return false;
  const [task, outcome]: readonly [OwnTask, (typeof answered)[1]] = answered;
  advanceHead(feed, [task]);
  feed.families.delete(task);
  feed.queue.settled([task]);
  if ('failed' in outcome) {
    task.attempts = outcome.failed.attempts;
    task.history = outcome.failed.history;
    feed.failed++;
    commands.push({ type: 'fail', feed: feed.id, task, last: task.history?.at(-1) as FailedAttempt });
  } else {
    feed.done++;
    feed.unconsumed++;
    const { worker, value } = outcome;
    commands.push({ type: 'deliver', feed: feed.id, worker, tasks: [task], values: [value], times: 0 });
  }
  return true;
}

/**
 * Lets the feed whose turn it is choose a task and a free worker. If it finds none, it passes until the next plan, and
 * other feeds get the workers.
 */
export function takeByAffinity(
  state: PlanState,
  feed: Feed,
  { suspect }: Task,
  room: number,
): readonly [Task, WorkerLedger] | undefined {
  const queue = feed.routed as RoutingQueue;
  const { router } = queue;
  const free = bestFirst(workersBelow(state, feed.lane, suspect ? 1 : state.concurrency), router);
  if (free.length === 0) return undefined;
  router.hasInterrupted = true;
  // If ordered tasks give several results, those that overtake the head keep their workers until it has run.
  const taken = queue.takeFor(free, room, activeOrder(feed) !== undefined);
  if (!taken) {
    router.passing.add(feed.id);
    markFeedChanged(state, feed);
    return undefined;
  }
  const worker = state.workers.get(taken[1]) as WorkerLedger;
  if (worker.remainingTasks === 1) router.history.forget(worker.id);
  return [taken[0], worker];
}

/** Sorts workers: the least loaded first, then the least recently used. */
function bestFirst(workers: WorkerLedger[], { history }: Router): WorkerId[] {
  return workers
    .sort((a, b) => a.unanswered - b.unanswered || history.turnOf(a.id) - history.turnOf(b.id))
    .map(({ id }) => id);
}

/** Whether `takeByAffinity` has ended a round of the workers since the last call. */
export function wasInterrupted({ router }: PlanState): boolean {
  if (!router?.hasInterrupted) return false;
  router.hasInterrupted = false;
  return true;
}

/** Ends a plan. Returns when a rate or the end of its patience may let a task go. */
export function finishRouting(state: PlanState, { timers, passing }: Router): number | undefined {
  const { feeds } = state.changed;
  for (let at = 0; at < feeds.size; at++) {
    const feed = feeds.at(at);
    if (!feed.routed) continue;
    const { wakeAt } = feed.routed;
    if (Number.isFinite(wakeAt) && !isFeedClosed(state, feed)) timers.set(feed.id, wakeAt);
    else timers.forget(feed.id);
  }
  // To pass changes the totals without a command.
  if (passing.size > 0) updateTotals(state);
  return timers.least;
}
