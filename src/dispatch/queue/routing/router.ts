import { IndexedPriorityQueue } from '../../../base/collections/indexed-priority-queue.js';
import type { FeedId, Task } from '../../../base/contract/task.js';
import { AffinityHistory } from './affinity-history.js';
import { Duplicates } from './duplicates.js';
import type { Moment } from './key-limits.js';

/** What the routing queues of one pool share. */
export interface Router {
  /** The time of the current plan. */
  moment: Moment;
  readonly history: AffinityHistory;
  readonly duplicates: Duplicates;
  /** Whether a task that is taken now will be put back without an attempt. It then does not count against a rate. */
  readonly parks?: (task: Task) => boolean;
  /** Feeds whose queues were changed by a task of any feed, and that the plan has not marked yet. */
  readonly touched: Set<FeedId>;
  /** Feeds that passed in the last plan: all their tasks wait for busy workers. */
  readonly passing: Set<FeedId>;
  /** Feeds by the time at which a rate or their patience lets a task go. */
  readonly timers: IndexedPriorityQueue;
  /** A feed has chosen its worker or has passed, so the round of the workers must begin again. */
  hasInterrupted: boolean;
}

export const newRouter = (now: number): Router => ({
  moment: { at: now },
  history: new AffinityHistory(),
  duplicates: new Duplicates(),
  touched: new Set(),
  passing: new Set(),
  timers: new IndexedPriorityQueue(),
  hasInterrupted: false,
});
