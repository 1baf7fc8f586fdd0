import { changeFeed, markFeedChanged, markWorkerChanged } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import type { PlanState } from '../model/plan-state.js';
import { settleCancelled } from './on-cancel.js';

/**
 * Cancels all tasks that have not started. Tasks that wait on the main thread are cancelled at once; unstarted tasks in
 * workers are taken back, and cancelled when they arrive.
 */
export function cancelNotStarted(state: PlanState, reason: unknown, commands: Command[]): void {
  state.cancelWaiting ??= { reason };
  for (const feed of state.feeds.values()) markFeedChanged(state, feed);
  for (const worker of state.workers.values()) {
    if (worker.unanswered === 0 || worker.isTerminating) continue;
    markWorkerChanged(state, worker);
    worker.notRevocableBefore = worker.nextLease;
    worker.pendingRevocations = worker.unanswered;
    commands.push({ type: 'take-back', worker: worker.id, count: worker.pendingRevocations });
  }
}

/** Cancels the queued tasks of a feed. Those that wait for a delay may find a worker by then, and a pause holds all. */
export function cancelQueued(state: PlanState, event: PlanEvent & { type: 'no-workers' }, commands: Command[]): void {
  const feed = changeFeed(state, event.feed);
  if (feed && feed.queue.size > 0 && !state.paused) settleCancelled(feed, feed.queue.clear(), event.reason, commands);
}

/** Cancels all tasks of the changed feeds that wait for a worker or for their next attempt. */
export function cancelWaiting(state: PlanState, reason: unknown, commands: Command[]): void {
  const { feeds } = state.changed;
  for (const feed of feeds) {
    const retries = [...feed.waitingRetry].filter((task) => !feed.inDoubt?.has(task));
    if (feed.queue.size + retries.length === 0) continue;
    for (const task of retries) {
      feed.waitingRetry.delete(task);
      commands.push({ type: 'forget-retry', task });
    }
    settleCancelled(feed, [...feed.queue.clear(), ...retries], reason, commands);
  }
}
