import type { Task } from '../../../base/contract/task.js';
import { estimateBytes, SMALL_TASK_BYTES } from '../../../base/serialization/estimate-bytes.js';
import { activeOrder } from './advance-ordered-head.js';
import type { Feed } from './plan-state.js';

/** Number of results of a feed that are measured even if none has to wait. */
const FIRST_RESULTS = 8;

/** Counts results that wait for the consumer from now on. One task gave all, or each gave one. They are not settled yet. */
export function recordResults(feed: Feed, tasks: readonly Task[], values: readonly unknown[]): void {
  const { unconsumed, resultSize, order } = feed;
  feed.unconsumed += values.length;
  const inTurn = order ? tasks.findIndex(({ seq }, at) => seq !== order.head + at) : 0;
  if (order) order.released += inTurn < 0 ? values.length : inTurn;
  // Small results that are taken at once are not worth the time.
  const matters = unconsumed > 0 || feed.isMultiResult || resultSize > SMALL_TASK_BYTES || feed.done < FIRST_RESULTS;
  if (!matters || feed.resultBytes === undefined) return;
  // It grows at once, and shrinks as smaller results replace those that wait.
  const bytes = estimateBytes(values);
  const waiting = Math.max(0, unconsumed);
  feed.resultSize = Math.max(bytes / values.length, (resultSize * waiting + bytes) / (waiting + values.length));
}

export function recordConsumed(feed: Feed, count: number): void {
  feed.unconsumed -= count;
  if (feed.order) feed.order.released = Math.max(0, feed.order.released - count);
}

/** Whether the results that wait have reached their limit in bytes. */
export const isFullByBytes = ({ unconsumed, resultSize, resultBytes = Infinity }: Feed): boolean =>
  unconsumed * resultSize >= resultBytes;

/**
 * Whether no task may go on until the consumer has taken results. The head of an ordered feed waits only for its own
 * results, because the others wait for it.
 */
export function isStoppedByBytes(feed: Feed): boolean {
  if (!isFullByBytes(feed)) return false;
  const order = activeOrder(feed);
  return !order || order.released >= Math.min(resultsPerSlot(feed), feed.resultCapacity);
}

/** Returns how many results one batch or one credit may stand for. All slots together have a quarter of the limit. */
export const resultsPerSlot = ({ resultBytes = Infinity, resultSize, slots = 1 }: Feed): number =>
  Math.max(1, Math.floor(resultBytes / (4 * Math.max(1, slots) * resultSize)));
