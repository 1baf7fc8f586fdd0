import type { FeedId } from '../../base/contract/task.js';
import type { PlanControl } from '../../pool/extension.js';
import type { AffinityHistory } from './affinity-history.js';
import type { Duplicates } from './duplicates.js';
import type { FreeWorkers } from './free-workers.js';
import type { Moment } from './key-limits.js';

/** What the routing queues of one pool share. */
export interface Router {
  /** The time of the current plan. */
  readonly moment: Moment;
  readonly history: AffinityHistory;
  /** Empty until `trackWorkers` is called, so that pools without affinity do not pay for it. */
  readonly free: FreeWorkers;
  trackWorkers(plan: PlanControl): void;
  readonly duplicates: Duplicates;
  /** Feeds that passed in the last plan: all their tasks wait for busy workers. */
  readonly passing: Set<FeedId>;
}
