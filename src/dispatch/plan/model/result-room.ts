import type { Task } from '../../../base/contract/task.js';
import { activeOrder } from './advance-ordered-head.js';
import type { OwnTask } from './own-task.js';
import type { Feed } from './plan-state.js';
import { isFullByBytes, isStoppedByBytes } from './result-bytes.js';

/** Results that a task may send ahead once it has sent some, as far as there is room. */
export const MAX_CREDIT = 256;

/**
 * Returns the room for further results. Each task in flight has room for one result reserved, or for more if it was
 * given more credit. Tasks that will run again keep their room, unless they may have used it for a result.
 */
export function resultRoom(feed: Feed): number {
  if (feed.unconsumed > 0 && isStoppedByBytes(feed)) return 0;
  const reserved = feed.isMultiResult ? 0 : feed.waitingRetry.size + feed.queue.returned;
  const capacity = feed.resultCapacity + (feed.order?.extraCapacity ?? 0);
  return Math.max(0, capacity - feed.inFlight - feed.outstandingResultCredit - feed.unconsumed - reserved);
}

/**
 * Returns the room for tasks that are not the head of an ordered feed. A share of the capacity is reserved for the
 * head: a quarter, at least 1 and at most `MAX_CREDIT` results, less the credit that the head already has.
 */
export function resultRoomBehindHead(feed: Feed): number {
  const room = resultRoom(feed);
  const order = activeOrder(feed);
  if (!order) return room;
  if (order.extraCapacity > 0 || isFullByBytes(feed)) return 0;
  const several = order.inFlight.get(order.head)?.several;
  const left = several ? several.allowed - several.received : 0;
  const share = Math.min(MAX_CREDIT, Math.ceil(feed.resultCapacity / 4));
  return Math.max(0, room - Math.max(0, share - left));
}

/** Releases the credit that a task did not use once it is no longer in flight, so that others can have it. */
export function releaseResultCredit(feed: Feed, task: OwnTask): void {
  feed.emittingTasks.delete(task);
  feed.order?.inFlight.delete(task.seq);
  if (!task.several) return;
  feed.outstandingResultCredit -= task.several.allowed - task.several.received - 1;
  task.several.allowed = task.several.received + 1;
}

/** Whether the task cannot run again: a part of it was moved, or it has delivered results that would be delivered twice. */
export const cannotRerun = (feed: Feed, task: Task): boolean =>
  task.moved !== undefined || (feed.rerun === 'fail' && task.several !== undefined && task.several.delivered > 0);
