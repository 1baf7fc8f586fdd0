import type { ArrayQueue } from '../../../base/collections/array-queue.js';
import { RangeSet } from '../../../base/collections/range-set.js';
import type { Task } from '../../../base/contract/task.js';

/** Tracks which task may deliver its results next, in a feed whose results come in the order of its tasks. */
export interface ResultOrder {
  /**
   * The `seq` of the head: the first task that has no outcome. Only its results reach the consumer; those of other
   * tasks wait.
   */
  head: number;
  /** The `seq` of each task after the head that already has its outcome. */
  readonly settledAhead: RangeSet;
  /** In-flight tasks by `seq`. Recorded from the time when a task of the feed was seen to give several results. */
  readonly inFlight: Map<number, Task>;
  /** At least so many of the results that wait are in front of the consumer, and not behind the head. */
  released: number;
  /** Credit that was given beyond `resultCapacity` to free a worker for the head. */
  extraCapacity: number;
  /** The highest `seq` that got such credit. The extra capacity ends when the head reaches it. */
  extraCapacityUntil: number;
  /** Results of an earlier run that wait for their turn. Only then do they take room, or the head might find none. */
  restored?: ArrayQueue<{ readonly seq: number; readonly count: number }>;
}

export const newResultOrder = (): ResultOrder => ({
  head: 0,
  released: 0,
  extraCapacity: 0,
  extraCapacityUntil: 0,
  settledAhead: new RangeSet(),
  inFlight: new Map(),
});
