import type { StreamId } from '../../base/contract/task.js';
import type { Command, PlanEvent, PlanNote } from './model/events-and-commands.js';
import { newPlanState, type PlanConfig, type PlanState, type PlanView } from './model/plan-state.js';
import { wantedWorkers } from './model/running-totals.js';
import { plan } from './plan.js';
import { record } from './record.js';
import { hasAmpleRoom } from './rules/batch-size.js';
import { hasReadyFeed } from './rules/ready-tasks.js';
import { hasBlockedRetry } from './rules/retry-elsewhere.js';

/** Owns the state of the plan. Others can read it, and change it only by events. */
export class Planner {
  private readonly own: PlanState;

  constructor(config: PlanConfig) {
    this.own = newPlanState(config);
  }

  get state(): PlanView {
    return this.own;
  }

  /** Number of workers that the current tasks could use. */
  get wantedWorkers(): number {
    return wantedWorkers(this.own);
  }

  /** Whether a task could be handed out if a worker were free. */
  get hasReadyTask(): boolean {
    return hasReadyFeed(this.own);
  }

  /** Whether a retry waits for workers that are all held. */
  get hasBlockedRetry(): boolean {
    return hasBlockedRetry(this.own);
  }

  /** Handles the events that have happened until `now`, and returns what to do. */
  plan(now: number, events: readonly PlanEvent[]): Command[] {
    this.own.now = now;
    return plan(this.own, events);
  }

  record(note: PlanNote): void {
    record(this.own, note);
  }

  /** Whether results that the consumer of a feed takes need no new plan. */
  hasAmpleRoom(id: StreamId): boolean {
    const feed = this.own.feeds.get(id);
    return feed !== undefined && hasAmpleRoom(this.own, feed);
  }
}
