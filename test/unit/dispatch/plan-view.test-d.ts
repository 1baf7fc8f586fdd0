import type { Task } from '../../../src/base/contract/task.js';
import type { PlanView } from '../../../src/dispatch/plan/model/plan-state.js';
import type { FeedView, WorkerView } from '../../../src/dispatch/plan/model/view.js';

/** Outside the plan, its state cannot be changed at any depth. The type check fails if one of these lines compiles. */
export function write(state: PlanView, feed: FeedView, worker: WorkerView, task: Task): void {
  // @ts-expect-error
  state.now = 1;
  // @ts-expect-error
  state.totals.free = 1;
  // @ts-expect-error
  state.feeds.delete(1);
  // @ts-expect-error
  state.workers.clear();
  // @ts-expect-error
  state.feedRanking.delete(1);
  // @ts-expect-error
  for (const each of state.feeds.values()) each.unconsumed--;
  // @ts-expect-error
  feed.queue.take(1, 1);
  // @ts-expect-error
  feed.waitingRetry.add(task);
  // @ts-expect-error
  worker.openLeases.pop();
  // @ts-expect-error
  task.losses++;
  // @ts-expect-error
  if (task.several) task.several.allowed++;
}
