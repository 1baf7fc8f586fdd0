import { changeFeed, markWorkerChanged } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import { lockKeys } from '../model/keys-of-abandoned-tasks.js';
import { abandonLeases } from '../model/leases.js';
import type { PlanState } from '../model/plan-state.js';
import { failAttempt } from './fail-attempt.js';

/**
 * Fails an attempt that exceeded its time limit. Its worker is told to give it up within the grace period. If the
 * answer arrived first, the answer stands.
 */
export function onTimeout(state: PlanState, event: PlanEvent & { type: 'timed-out' }, commands: Command[]): void {
  const { lease, error, ranMs, at } = event;
  const worker = state.workers.get(event.worker);
  if (!worker) return;
  markWorkerChanged(state, worker);
  const abandoned = abandonLeases(worker, [lease], { at, graceMs: state.grace });
  const [task] = abandoned.tasks;
  const feed = task && changeFeed(state, task.feed);
  if (!task || !feed) return;
  lockKeys(state, worker, abandoned);
  commands.push({ type: 'abort', worker: worker.id, leases: abandoned.leases, reason: error });
  failAttempt(state, feed, task, { error, workerId: worker.id, ranMs }, event.retryAfterMs, commands);
}
