import type { Task } from '../../../base/contract/task.js';
import type { Feed, PlanState } from './plan-state.js';
import type { ResultOrder } from './result-order.js';

/** Moves the head of an ordered feed past tasks that have their outcome. */
export function advanceHead(feed: Feed, tasks: readonly Task[]): void {
  const { order } = feed;
  if (!order) return;
  for (const { seq } of tasks) {
    if (seq === order.head) order.head = order.settledAhead.takeRangeFrom(seq + 1);
    else order.settledAhead.add(seq);
  }
  const { restored, head } = order;
  if (head >= order.extraCapacityUntil) order.extraCapacity = 0;
  while (restored && (restored.peek()?.seq ?? head) < head) feed.unconsumed += restored.take().count;
}

/**
 * Returns the result order if it limits which tasks may send: the feed is ordered and its tasks give several results.
 */
export const activeOrder = ({ order, isMultiResult }: Feed): ResultOrder | undefined =>
  isMultiResult ? order : undefined;

export const isHead = ({ order }: Feed, { seq }: Task): boolean => seq === order?.head;

/** Starts to record the in-flight tasks of an ordered feed, once one of its tasks was seen to give several results. */
export function trackInFlightOrder(state: PlanState, feed: Feed): void {
  if (!feed.order) return;
  for (const id of feed.workersUsed) {
    const worker = state.workers.get(id);
    worker?.openLeases.forEach((task, at) => {
      if (typeof task !== 'object' || task.feed !== feed.id) return;
      task.several ??= { worker: worker.id, lease: worker.firstOpenLease + at, allowed: 1, received: 0, delivered: 0 };
      feed.order?.inFlight.set(task.seq, task);
    });
  }
}
