import type { LeaseId, WorkerId } from '../../../base/contract/task.js';
import { WorkerLostError } from '../../../base/errors/error-classes.js';
import type { Loss } from '../../../workers/link/link.js';
import { changeFeed, markWorkerChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import type { OwnTask } from '../model/own-task.js';
import { ABANDONED, type Feed, type PlanState, type WorkerLedger } from '../model/plan-state.js';
import { cannotRerun, releaseResultCredit } from '../model/result-room.js';
import { settleCharge } from '../rules/fairness.js';
import { failForGood, recordFailure } from './fail-attempt.js';

/**
 * Removes a worker that is gone and takes care of the tasks it held.
 *
 * A task that was running has lost an attempt. It runs alone from now on, and fails once it has lost `maxAttempts`
 * workers. Tasks that only waited in the worker go back to the head of the queue and lose nothing.
 *
 * If it is unknown what was running, only a task that was alone in the worker is blamed, and all others become
 * suspects. If the worker was terminated by force, because of a task that had its outcome, no task is blamed.
 *
 * With any loss, a task that cannot be rerun (`cannotRerun`) fails.
 */
export function onWorkerLost(
  state: PlanState,
  id: WorkerId,
  running: readonly LeaseId[] | undefined,
  loss: Loss | undefined,
  at: number,
  commands: Command[],
): void {
  const worker = state.workers.get(id);
  if (!worker) return;
  markWorkerChanged(state, worker);
  state.workers.delete(id);
  worker.openLeases.forEach((entry, offset) => {
    if (entry === undefined || entry === ABANDONED) return;
    const feed = changeFeed(state, entry.feed);
    if (!feed) return;
    if (
      loss &&
      (cannotRerun(feed, entry) || (!loss.forced && isBlamed(worker, worker.firstOpenLease + offset, running)))
    ) {
      failLostAttempt(state, feed, entry, id, loss, at, commands);
    } else {
      settleCharge(state, feed, 1, 0);
      releaseResultCredit(feed, entry);
      if (running === undefined && !loss?.forced) entry.suspect = true;
      feed.queue.putBack([entry]);
    }
  });
}

const isBlamed = (worker: WorkerLedger, lease: LeaseId, running: readonly LeaseId[] | undefined): boolean =>
  running ? running.includes(lease) : worker.unanswered === 1;

function failLostAttempt(
  state: PlanState,
  feed: Feed,
  task: OwnTask,
  workerId: WorkerId,
  loss: Loss,
  at: number,
  commands: Command[],
): void {
  task.losses++;
  task.suspect = true;
  const { maxAttempts = feed.maxAttempts } = task;
  const times = task.moved
    ? 'which cannot run again: what it transferred went down with the worker'
    : `${task.losses} of ${maxAttempts} lost workers`;
  const error = new WorkerLostError(
    `worker ${workerId} ${loss.reason} while it ${task.moved ? 'had' : 'ran'} task ${task.index} (attempt ${task.attempts + 1}, ${times})`,
    task.value,
    task.attempts + 1,
    loss,
  );
  const ranMs = Math.max(0, at - task.leasedAt);
  const last = recordFailure(state, feed, task, { error, workerId, ranMs });
  if (task.losses >= maxAttempts || cannotRerun(feed, task)) return failForGood(feed, task, last, commands);
  feed.retried++;
  feed.queue.putBack([task]);
}
