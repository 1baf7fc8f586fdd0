import type { FeedId, LeaseId, SharedOutcome, Task, WorkerId } from '../../../base/contract/task.js';
import type { TaskQueue } from '../../../base/contract/task-queue.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import type { FeedConfig } from '../model/feed.js';
import type { FeedView, WorkerView } from '../model/view.js';

/**
 * A rule of the dispatch with a state of its own. The methods are listed in the order in which a plan calls them. A policy
 * keeps its state in fields, not in closures, so that the explorer can copy it.
 */
export interface Policy {
  /** Returns the queue of a feed that opens: the one that it has so far, a wrapper, or another. */
  queue?(queue: TaskQueue, feed: Readonly<FeedConfig>, plan: PlanControl): TaskQueue;
  /** Returns true if it has handled the event. Neither the plan nor other policies then see it. */
  handle?(event: PlanEvent, plan: AssignControl): boolean;
  /** Called after the events. It may preempt tasks, or fail them. */
  review?(plan: PlanControl): void;
  /** Called before tasks are handed out. `plan.commands` has all outcomes so far. */
  advance?(plan: PlanControl): void;
  /** Set if it hands out the tasks itself. At most one policy of a pool does. */
  readonly assigner?: Assigner;
  /** Returns how many tasks a worker may get now, from the `head` of a feed on. An assigner asks without these. */
  allowance?(worker: WorkerView, feed?: FeedView, head?: Task): number;
  /** Returns how many tasks of a window may go now, from its first on. */
  cutWindow?(worker: WorkerView, tasks: readonly Task[]): number;
  /** Whether a task that is taken now must wait for something of its own. `parked` follows; `retries-due` ends the wait. */
  parks?(task: Task): boolean;
  parked?(task: Task): void;
  leased?(worker: WorkerView, first: LeaseId, tasks: readonly Task[]): void;
  /** Ends a plan. Returns when the policy needs the next one at the latest. */
  finish?(plan: PlanControl): number | undefined;
  /** Called between plans, when tasks were sent. */
  sent?(at: number): void;
  /** Whether a task goes on for others after its caller has left. `leader-spared` follows. */
  spares?(task: Task): boolean;
}

/** Adds or removes a policy between two plans. One with a queue or an assigner stays for good. */
export interface PolicyNote {
  readonly type: 'policy-added' | 'policy-removed';
  readonly policy: Policy;
}

/** What a policy reads of the state. */
export interface PlanFacts {
  readonly now: number;
  readonly paused: boolean;
  readonly concurrency: number;
  readonly policies: readonly Policy[];
  readonly totals: { readonly queued: number };
  readonly feeds: { get(id: FeedId): FeedView | undefined };
  readonly workers: ReadonlyMap<WorkerId, WorkerView>;
  /** By label, the one that was served longest ago first. Undefined if labels are ignored. */
  readonly lanes: ReadonlyMap<string | undefined, unknown> | undefined;
  /** What this plan has changed so far. */
  readonly changed: { readonly feeds: readonly FeedView[]; readonly workers: readonly WorkerView[] };
}

/** What a policy may do while a plan runs. Each method keeps the invariants of the state. */
export interface PlanControl {
  readonly state: PlanFacts;
  /** The commands of this plan so far. */
  readonly commands: readonly Command[];
  /** Marks a feed whose queue has changed. */
  touch(feed: FeedId): void;
  resultRoom(feed: FeedView): number;
  /** Whether any policy would park the task. */
  parks(task: Task): boolean;
  /** Gives an outcome to a task that the policy has taken from its queue. A result needs room. */
  settle(task: Task, outcome: SharedOutcome): void;
  /** Fails a task that waits in its queue, unless its consumer is too far behind. Returns whether it has. */
  fail(task: Task, cause: unknown): boolean;
  /** Ends the pool with an error, after this plan. */
  failPool(error: unknown): void;
  /** Cancels a task in the next plan. */
  cancel(task: Task, reason: unknown): void;
  /** Makes a task of an ordered feed give way, and run again. It must have sent results. */
  preempt(task: Task): void;
}

/** Leases without gaps, which a worker runs as one task. It knows them by the first. */
export interface JointLease {
  readonly leases: readonly [LeaseId, ...LeaseId[]];
  /** How often its tasks were retried together, which is not in their `attempts`. */
  readonly retries?: number | undefined;
}

/** Hands out tasks in joint leases. This replaces the rules for batches, credit and work stealing. */
export interface Assigner {
  /** Returns when to check again. */
  assign(plan: AssignControl): number | undefined;
  jointLeases(worker: WorkerId): readonly JointLease[];
  /** Returns how many slots of workers it could use, if `ready` tasks wait and at most `allowed` may be handed out now. */
  wantedSlots(ready: number, allowed: number): number;
}

/** What a policy with an assigner may do as well. */
export interface AssignControl extends PlanControl {
  /** How many tasks the rate of the pool allows now, and when it allows more. */
  readonly rate: { readonly remaining: number; readonly nextAt: number | undefined };
  /** Handles an event as the plan does without policies. */
  apply(event: PlanEvent): void;
  /** Returns how many more tasks the source of a feed is about to be asked for. */
  demand(feed: FeedView): number;
  /** Updates the ranks of the feeds that have changed. */
  rank(isReady: (feed: FeedView) => boolean): void;
  /** Returns the feed with this label whose turn it is, and marks it. */
  nextFeed(isReady: (feed: FeedView) => boolean, label: string | undefined): FeedView | undefined;
  /** Returns the least loaded worker with this label that takes tasks and `fits`. */
  findWorker(label: string | undefined, fits: (worker: WorkerView) => boolean): WorkerView | undefined;
  /** Returns the least that the policies allow. */
  allowance(worker: WorkerView): number;
  /**
   * Returns the free worker for these tasks: the offered one, unless a retry avoids it. Returns undefined if it has
   * removed retries from their queues, which wait for another worker.
   */
  steer(offered: WorkerView, tasks: readonly Task[]): WorkerView | undefined;
  /** Removes tasks from their queues and hands them to a worker. */
  lease(worker: WorkerId, tasks: readonly Task[]): JointLease;
  /** Returns the tasks of a joint lease that were not cancelled. */
  tasksOf(worker: WorkerView, joint: JointLease): Task[];
  /** Ends a joint lease that has failed or timed out. Returns its tasks, which lose no attempt and wait for `requeue`. */
  release(joint: JointLease, event: PlanEvent & { type: 'window-failed' | 'timed-out' }): Task[];
  /** Queues released tasks at a time. */
  requeue(tasks: readonly Task[], at: number): void;
}
