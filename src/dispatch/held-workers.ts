import type { StreamId, Task, WorkerId } from '../base/contract/task.js';
import { describeValue } from '../base/errors/describe-value.js';
import type { PlanView } from './plan/model/plan-state.js';
import { remainingByRate } from './plan/model/rate-limiter.js';
import type { Planner } from './plan/planner.js';

/** Number of streams that a warning names. */
const NAMED = 5;

/** Finds the workers that can do nothing, because each task that they run waits for its consumer. */
export class HeldWorkers {
  /** Number of held workers. */
  count = 0;
  /** A worker is held, and a task finds none. */
  isStarving = false;
  /** That task is a retry, which avoids the workers that are not held. */
  blocksRetry = false;
  /** The feeds that have had results of a running task. */
  private readonly feeds = new Set<StreamId>();
  private waiting: Task[] = [];

  /** Called when a running task of a feed has sent results. */
  watch(feed: StreamId): void {
    this.feeds.add(feed);
  }

  update(planner: Planner): void {
    if (this.feeds.size === 0) return;
    const { state } = planner;
    this.waiting = [];
    for (const id of this.feeds) {
      const tasks = state.feeds.get(id)?.emittingTasks;
      if (!tasks?.size) this.feeds.delete(id);
      for (const task of tasks ?? []) if (task.several?.received === task.several?.allowed) this.waiting.push(task);
    }
    this.count = 0;
    this.isStarving = false;
    this.blocksRetry = false;
    if (this.waiting.length > 0) this.countWorkers(planner);
  }

  /** Returns a feed that holds workers which others need, and is not known for that yet. */
  newHolder({ feeds }: PlanView): StreamId | undefined {
    return this.isStarving ? this.waiting.find(({ feed }) => feeds.get(feed)?.hasHeldPool === false)?.feed : undefined;
  }

  /** Says which streams hold the pool, and what to do. */
  describe({ feeds }: PlanView): string {
    const streams = [...new Map(this.waiting.map((task) => [task.feed, task])).values()];
    const named = streams.slice(0, NAMED).map(({ feed, value }) => {
      const solver = feeds.get(feed)?.solver;
      return `stream ${feed}${solver ? ` of the solver "${solver}"` : ''} with the task ${describeValue(value)}`;
    });
    if (streams.length > NAMED) named.push(`${streams.length - NAMED} more`);
    return (
      `all ${this.count} workers are held by tasks whose results nobody takes, and other tasks wait: ${named.join('; ')}. ` +
      'Read or cancel these streams, give them a pool of their own, or add workers with size or spareWorkers'
    );
  }

  private countWorkers(planner: Planner): void {
    const { state } = planner;
    const { workers, concurrency } = state;
    const counts = new Map<WorkerId | undefined, number>();
    for (const { several } of this.waiting) counts.set(several?.worker, (counts.get(several?.worker) ?? 0) + 1);
    let hasTasksBehind = false;
    for (const { id, unanswered, openLeases } of workers.values()) {
      if ((counts.get(id) ?? -1) < Math.min(unanswered, concurrency)) continue;
      this.count++;
      // Tasks of its own stream could not go on elsewhere either.
      hasTasksBehind ||= openLeases.some((task) => typeof task === 'object' && !this.feeds.has(task.feed));
    }
    // A task that was given up is about to free its slot.
    const couldStart = !state.paused && remainingByRate(state.rateLimiter) > 0 && state.totals.abandoned === 0;
    if (this.count === 0 || !couldStart) return;
    this.blocksRetry = planner.hasBlockedRetry;
    this.isStarving = hasTasksBehind || this.blocksRetry || planner.hasReadyTask;
  }
}
