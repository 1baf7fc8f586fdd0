import type { LeaseId } from '../../../base/contract/task.js';
import { trackInFlightOrder } from '../model/advance-ordered-head.js';
import { changeFeed } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import { taskOf } from '../model/leases.js';
import type { OwnProgress, OwnTask } from '../model/own-task.js';
import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import { recordResults } from '../model/result-bytes.js';

/**
 * Delivers partial results, which do not settle their tasks. Results for leases that are gone, and results that arrived
 * before, change nothing.
 */
export function onPartialResults(state: PlanState, event: PlanEvent & { type: 'parts' }, commands: Command[]): void {
  const worker = state.workers.get(event.worker);
  if (!worker) return;
  worker.lastAnswerAt = event.at;
  for (const [lease, from, values] of event.runs) {
    const task = taskOf(worker, lease);
    const feed = task && changeFeed(state, task.feed);
    if (!task || !feed) continue;
    const several = trackMultiResult(state, feed, task, worker, lease);
    const fresh = from === several.received ? values : values.slice(Math.max(0, several.received - from));
    if (fresh.length === 0) continue;
    several.received += fresh.length;
    several.delivered += fresh.length;
    feed.outstandingResultCredit -= fresh.length;
    recordResults(feed, [task], fresh);
    commands.push({ type: 'parts', feed: feed.id, worker: worker.id, task, values: fresh });
  }
}

function trackMultiResult(
  state: PlanState,
  feed: Feed,
  task: OwnTask,
  { id: worker }: WorkerLedger,
  lease: LeaseId,
): OwnProgress {
  if (!feed.isMultiResult) {
    feed.isMultiResult = true;
    trackInFlightOrder(state, feed);
  }
  feed.emittingTasks.add(task);
  // The task was handed out with credit for one result, before the feed was known to give several.
  task.several ??= { worker, lease, allowed: 1, received: 0, delivered: 0 };
  return task.several;
}
