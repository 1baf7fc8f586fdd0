import type { LeaseId, Task, WorkerId } from '../../../base/contract/task.js';
import type { Command, WindowRetries } from '../model/events-and-commands.js';
import { taskOf } from '../model/leases.js';
import { ABANDONED, type PlanState, type PlanView, type WorkerLedger } from '../model/plan-state.js';
import type { WorkerView } from '../model/view.js';
import type { JointLease } from './policy.js';

type WithAssigner = Pick<PlanView, 'assigner'>;

/** Returns the leases that run together with this one, if it is the first of several. */
export const leasesJoinedTo = (
  { assigner }: WithAssigner,
  worker: WorkerId,
  first: LeaseId,
): readonly LeaseId[] | undefined =>
  assigner?.jointLeases(worker).find(({ leases }) => leases[0] === first && leases.length > 1)?.leases;

/** Asks the retry rule of each task in a window that has failed as a whole. Earlier retries of the window count. */
export function windowRetries(
  ledger: { readonly state: PlanView; retryAfter(task: Task, thrown: unknown): number | undefined },
  id: WorkerId,
  first: LeaseId,
  thrown: unknown,
): WindowRetries {
  const { assigner, workers } = ledger.state;
  const joint = assigner?.jointLeases(id).find(({ leases }) => leases[0] === first);
  const delays = new Map<Task, number>();
  for (const lease of joint?.leases ?? []) {
    // A rule that throws cancels its stream.
    const task = taskOf(workers.get(id), lease);
    const ms = task && ledger.retryAfter({ ...task, attempts: task.attempts + (joint?.retries ?? 0) }, thrown);
    if (ms !== undefined) delays.set(task as Task, ms);
  }
  return delays;
}

/** Returns the tasks of a joint lease that were not cancelled. */
export const wantedTasks = (worker: WorkerView, { leases }: JointLease): Task[] =>
  leases.flatMap((lease) => taskOf(worker, lease) ?? []);

/**
 * Returns a worker as its time limits see it: with only the first lease of each joint one. That stands for the task with
 * the shortest limit, and is abandoned only if all are.
 */
export function withFirstLeases({ assigner }: WithAssigner, worker: WorkerView): WorkerView {
  if (!assigner) return worker;
  const openLeases: WorkerView['openLeases'][number][] = [];
  const limit = ({ timeout = Number.MAX_VALUE }: Task): number => timeout;
  for (const joint of assigner.jointLeases(worker.id)) {
    const [strictest] = wantedTasks(worker, joint).sort((a, b) => limit(a) - limit(b));
    openLeases[joint.leases[0] - worker.firstOpenLease] = strictest ?? ABANDONED;
  }
  return { ...worker, openLeases };
}

/** Aborts the joint leases that have just lost their last task. */
export function abortJoint(
  state: PlanState,
  worker: WorkerLedger,
  cancelled: readonly LeaseId[],
  reason: unknown,
  commands: Command[],
): void {
  for (const { leases } of state.assigner?.jointLeases(worker.id) ?? []) {
    const [first] = leases;
    const isHit = cancelled.some((lease) => lease >= first && lease < first + leases.length);
    if (!isHit || leases.some((lease) => taskOf(worker, lease))) continue;
    // The first task may have been cancelled long ago, but the solver learns of it only now.
    worker.abandoned.set(first, { at: state.now, graceMs: state.stopTimeout });
    commands.push({ type: 'abort', worker: worker.id, leases: [first], reason });
  }
}
