import type { LeaseId, Task, WorkerId } from '../../../base/contract/task.js';
import type { OwnTask } from './own-task.js';

/** A worker and the tasks it holds. */
export interface WorkerLedger {
  readonly id: WorkerId;
  /**
   * Leases that are not answered, in order. `openLeases[i]` is lease `firstOpenLease + i`; an entry is undefined once
   * answered.
   */
  openLeases: (OwnTask | Abandoned | undefined)[];
  firstOpenLease: LeaseId;
  /** Number of entries in `openLeases` that are not answered. */
  unanswered: number;
  /** The next lease. All lower ones have been used. */
  nextLease: LeaseId;
  /** Leases whose answer is awaited but will be ignored; see `ABANDONED`. */
  readonly abandoned: Map<LeaseId, Abandonment>;
  /** Abandoned leases whose tasks keep their keys. */
  readonly leasesHoldingKeys: Map<LeaseId, Task>;
  /** Tasks whose abandoned lease was answered, so that their keys can be unlocked. */
  tasksToUnlock: Task[];
  /** Time of the last answer, in ms of the pool's clock. */
  lastAnswerAt: number;
  /** When it last finished an attempt. Partial results do not count. */
  lastFinishedAt: number;
  /** When it last got tasks while it had none. */
  busySince: number;
  /** Its last attempt has succeeded. */
  isSound: boolean;
  /** Number of different tasks that have failed on it since its last success. */
  failedTasks: number;
  /** Estimated time at which the worker has finished its tasks, in ms of the pool's clock. */
  busyUntil: number;
  /** What the last task given to the worker added to `busyUntil`, in ms. */
  lastTaskMs: number;
  /** Number of tasks that are being taken back from the worker. */
  pendingRevocations: number;
  /** Leases below this one cannot be taken back any more: that was tried, or is being tried. */
  notRevocableBefore: LeaseId;
  /** The worker had the leases below this one at its last review. */
  reviewedBefore: LeaseId;
  /** The worker has not begun tasks for its free slots, so something holds its thread. It gets none until it is heard. */
  isBlocked: boolean;
  /** The worker runs a suspect and must be given nothing else. */
  runsSuspect: boolean;
  /** Number of tasks that may still be handed to the worker; see `recycle.afterTasks`. */
  remainingTasks: number;
  /** True if the worker may be given tasks. */
  accepting: boolean;
  /** The worker is to stop and gets no new tasks. */
  isRetiring: boolean;
  /** The worker is being terminated by force. */
  isTerminating: boolean;
  /** The worker's current contribution to `PlanState.totals`. */
  countedUnanswered: number;
  countedAbandoned: number;
  /** Whether the worker is in `PlanState.changed`. */
  isTouched: boolean;
}

/** When a lease was abandoned, and how many ms its solver has to give it up. */
export interface Abandonment {
  readonly at: number;
  readonly graceMs: number;
}

/**
 * Replaces a task in `openLeases` whose attempt was given up (cancelled or timed out). The answer is still
 * awaited but will be ignored.
 */
export const ABANDONED = 'abandoned';
export type Abandoned = typeof ABANDONED;

/** Whether every task that the worker runs waits for credit to send its next result. */
export function isHeld({ openLeases, unanswered }: WorkerLedger, concurrency: number): boolean {
  let running = Math.min(unanswered, concurrency);
  for (const task of openLeases) {
    if (task === undefined) continue;
    if (task === ABANDONED || !task.several || task.several.received < task.several.allowed) return false;
    if (--running === 0) return true;
  }
  return false;
}

/** Returns how many attempts of a task have failed on a worker. */
export const failuresOn = ({ id }: WorkerLedger, { history = [] }: Task): number =>
  history.filter(({ workerId }) => workerId === id).length;

/** Creates the ledger of a worker that has just become ready. */
export function newWorkerLedger(id: WorkerId, remainingTasks: number = Number.POSITIVE_INFINITY): WorkerLedger {
  return {
    id,
    openLeases: [],
    firstOpenLease: 0,
    unanswered: 0,
    nextLease: 0,
    abandoned: new Map(),
    leasesHoldingKeys: new Map(),
    tasksToUnlock: [],
    lastAnswerAt: 0,
    lastFinishedAt: 0,
    busySince: 0,
    isSound: false,
    failedTasks: 0,
    busyUntil: 0,
    lastTaskMs: 0,
    pendingRevocations: 0,
    notRevocableBefore: 0,
    reviewedBefore: 0,
    isBlocked: false,
    runsSuspect: false,
    remainingTasks,
    accepting: true,
    isRetiring: false,
    isTerminating: false,
    countedUnanswered: 0,
    countedAbandoned: 0,
    isTouched: false,
  };
}
