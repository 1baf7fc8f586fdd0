import type { Task } from '../../base/contract/task.js';
import type { TaskQueue } from '../../base/contract/task-queue.js';
import type { QueueControl, QueuedTask, QueuePolicy } from '../../base/queue-policy.js';
import type { FeedConfig, PlanControl, Policy } from '../../pool/extension.js';
import { type QueueWatcher, WatchedQueue } from './watched-queue.js';

/** The policy behind the option `policies`. It runs those of the user, so that nothing they do can damage the plan. */
export class UserPolicies implements Policy, QueueWatcher {
  private readonly policies: readonly QueuePolicy[];
  private readonly waiting = new Set<QueuedTask>();
  private plan: PlanControl | undefined;
  private dueAt: number | undefined;
  private hasFailed = false;

  constructor(policies: readonly QueuePolicy[]) {
    this.policies = policies;
  }

  queue(queue: TaskQueue, _feed: FeedConfig, plan: PlanControl): TaskQueue {
    this.plan = plan;
    return new WatchedQueue(queue, this);
  }

  entered(task: Task): void {
    const { now } = (this.plan as PlanControl).state;
    this.waiting.add(task);
    this.each((policy) => policy.queued?.(task, now));
  }

  left(task: Task): void {
    if (this.waiting.delete(task)) this.each((policy) => policy.left?.(task));
  }

  review(plan: PlanControl): void {
    const { now, changed } = plan.state;
    // Otherwise a review that calls the pool would cause the next one, without end.
    if (this.waiting.size === 0 || (changed.feeds.length === 0 && now < (this.dueAt ?? Infinity))) return;
    let isOpen = true;
    const control: QueueControl = {
      now,
      fail: (task, cause) => isOpen && this.waiting.has(task) && plan.fail(task as Task, cause),
    };
    this.plan = plan;
    this.dueAt = undefined;
    this.each((policy) => {
      const at = policy.review?.(control);
      if (at !== undefined && at > now) this.dueAt = Math.min(at, this.dueAt ?? at);
    });
    isOpen = false;
  }

  allowance(): number {
    return this.hasFailed ? 0 : Number.POSITIVE_INFINITY;
  }

  /** Without a task in the queue, a timer would only keep the process alive. */
  finish(): number | undefined {
    return this.waiting.size > 0 ? this.dueAt : undefined;
  }

  private each(call: (policy: QueuePolicy) => void): void {
    try {
      for (const policy of this.policies) if (!this.hasFailed) call(policy);
    } catch (error) {
      this.hasFailed = true;
      this.plan?.failPool(error);
    }
  }
}
