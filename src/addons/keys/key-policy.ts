import { IndexedPriorityQueue } from '../../base/collections/indexed-priority-queue.js';
import type { FeedId, Task } from '../../base/contract/task.js';
import type { TaskQueue } from '../../base/contract/task-queue.js';
import type { FeedConfig, FeedView, PlanControl, PlanEvent, Policy, WorkerView } from '../../pool/extension.js';
import { AffinityHistory } from './affinity-history.js';
import { Duplicates } from './duplicates.js';
import { FreeWorkers } from './free-workers.js';
import type { Moment } from './key-limits.js';
import type { Router } from './router.js';
import { RoutingQueue } from './routing-queue.js';

/** The policy behind the options `key`, `perKey`, `affinity` and `id`. Each feed that has one gets a routing queue. */
export class KeyPolicy implements Policy, Router {
  moment: Moment = { at: 0 };
  readonly history: AffinityHistory = new AffinityHistory();
  readonly free: FreeWorkers = new FreeWorkers(this.history);
  /** Set once `free` follows the workers of this plan. */
  private tracked: PlanControl | undefined;
  readonly duplicates: Duplicates;
  readonly passing: Set<FeedId> = new Set();
  readonly queues: Map<FeedId, RoutingQueue> = new Map();
  /** Feeds by the time at which a rate or their patience lets a task go. */
  readonly timers: IndexedPriorityQueue = new IndexedPriorityQueue();

  constructor(duplicates: Duplicates = new Duplicates()) {
    this.duplicates = duplicates;
  }

  queue(queue: TaskQueue, { id, solver, queueKind }: FeedConfig, plan: PlanControl): TaskQueue {
    if (!queueKind?.keyed && !queueKind?.routing) return queue;
    const own = new RoutingQueue(queueKind, solver, this, plan);
    this.queues.set(id, own);
    return own;
  }

  handle(event: PlanEvent): boolean {
    if (event.type === 'leader-spared') this.duplicates.spare(event.task, event.reason);
    else if (event.type === 'outcome-shared') this.duplicates.settle(event.task, event.outcome);
    else return false;
    return true;
  }

  /** Brings the queues up to date. */
  advance(plan: PlanControl): void {
    const { now, changed } = plan.state;
    const { timers, passing } = this;
    this.moment = { at: now };
    if (this.tracked) for (const worker of changed.workers) this.follow(worker);
    while (timers.least !== undefined && timers.least <= now) {
      plan.touch(timers.first as FeedId);
      timers.forget(timers.first as FeedId);
    }
    if (this.duplicates.size > 0) this.shareOutcomes(plan);
    if (passing.size > 0) {
      for (const feed of passing) plan.touch(feed);
      passing.clear();
    }
    for (const feed of changed.feeds) {
      const queue = this.queues.get(feed.id);
      if (!queue) continue;
      queue.advance();
      while (settleDuplicate(plan, feed, queue));
    }
  }

  trackWorkers(plan: PlanControl): void {
    if (this.tracked) return;
    this.tracked = plan;
    for (const worker of plan.state.workers.values()) this.follow(worker);
  }

  leased(worker: WorkerView): void {
    if (this.tracked) this.follow(worker);
  }

  /** Returns when a rate or the end of its patience may let a task go. */
  finish({ state: { changed, feeds } }: PlanControl): number | undefined {
    const { timers, queues } = this;
    if (this.tracked) for (const worker of changed.workers) this.follow(worker);
    for (const { id } of changed.feeds) {
      if (!feeds.get(id)) queues.delete(id);
      const wakeAt = queues.get(id)?.wakeAt ?? Number.POSITIVE_INFINITY;
      if (Number.isFinite(wakeAt)) timers.set(id, wakeAt);
      else timers.forget(id);
    }
    return timers.least;
  }

  sent(at: number): void {
    this.moment.at = at;
  }

  spares(task: Task): boolean {
    return this.duplicates.isAwaited(task);
  }

  private follow(worker: WorkerView): void {
    const { workers, concurrency } = (this.tracked as PlanControl).state;
    const stays = worker.accepting && workers.has(worker.id);
    if (!stays) this.history.forget(worker.id);
    this.free.update(worker, stays && !worker.runsSuspect && !worker.isBlocked && worker.unanswered < concurrency);
  }

  /** Every outcome is a command, so the handlers of events need not know of duplicates. */
  private shareOutcomes(plan: PlanControl): void {
    const { duplicates } = this;
    const children = new Map<Task, Set<Task>>();
    for (const command of plan.commands) {
      if (!('feed' in command && this.queues.has(command.feed))) continue;
      if (command.type === 'fail') {
        // A policy may fail a task that has never run. That says nothing about its duplicates.
        if (duplicates.leads(command.task)) duplicates.settle(command.task, { failed: command.task });
        else this.leave(plan, command.task);
      } else if (command.type === 'cancel') for (const task of command.tasks) this.leave(plan, task);
      else if (command.type === 'enqueued') children.set(command.parent, new Set(command.tasks));
      else if (command.type === 'deliver') {
        const { worker, tasks, values } = command;
        for (const [i, task] of tasks.entries())
          duplicates.settle(task, { worker, value: values[i], host: task.host }, children.get(task));
      }
    }
  }

  private leave(plan: PlanControl, task: Task): void {
    const leader = this.duplicates.cancel(task);
    if (leader) plan.cancel(leader.task, leader.reason);
  }
}

/** Gives one duplicate the outcome of its leader. Returns false if there is none, or no room for it. */
function settleDuplicate(plan: PlanControl, feed: FeedView, queue: RoutingQueue): boolean {
  const answered = queue.takeAnswered(plan.resultRoom(feed));
  if (answered) plan.settle(...answered);
  return answered !== undefined;
}
