import type { LeaseId, Task } from '../../../base/contract/task.js';
import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import type { WorkerView } from '../model/view.js';

/** Returns the least that the policies allow. Once one allows nothing, the others are not asked. */
export function allowance({ policies }: PlanState, worker: WorkerView, feed?: Feed, head?: Task): number {
  let least = Number.POSITIVE_INFINITY;
  for (let at = 0; at < policies.length && least > 0; at++)
    least = Math.min(least, policies[at]?.allowance?.(worker, feed, head) ?? least);
  return least;
}

export function parks({ policies }: PlanState, task: Task): boolean {
  for (let at = 0; at < policies.length; at++) if (policies[at]?.parks?.(task)) return true;
  return false;
}

export function reportLeased(
  { policies }: PlanState,
  worker: WorkerLedger,
  first: LeaseId,
  tasks: readonly Task[],
): void {
  for (let at = 0; at < policies.length; at++) policies[at]?.leased?.(worker, first, tasks);
}
