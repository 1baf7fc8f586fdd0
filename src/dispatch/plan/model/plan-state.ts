import { SortedIds } from '../../../base/collections/ids-by-load.js';
import { IndexedPriorityQueue } from '../../../base/collections/indexed-priority-queue.js';
import type { Rate } from '../../../base/contract/pool-options.js';
import type { StreamId, Task, WorkerId } from '../../../base/contract/task.js';
import type { SendTime } from '../../../base/contract/task-queue.js';
import type { DispatchGate } from './dispatch-gate.js';
import type { Feed, FeedCounters } from './feed.js';
import { isWellStocked, roomByBytes } from './look-ahead.js';
import { newRateLimiter, type RateLimiter } from './rate-limiter.js';
import type { View } from './view.js';
import type { WorkerLedger } from './worker-ledger.js';

export type { Feed, FeedConfig, FeedCounters } from './feed.js';
export { ABANDONED, type Abandonment, type WorkerLedger } from './worker-ledger.js';

/** Target running time of a batch in ms. It is too short for a person or another task to notice. */
export const TARGET_MS = 4;

/** Totals over all feeds and workers, kept up to date by `updateTotals`. */
export interface RunningTotals {
  /** Tasks in the queues, including those that cannot be handed out now. */
  queued: number;
  /** Tasks that the queues could hand out now, whether or not there is room for their results. */
  ready: number;
  inFlight: number;
  /** Feeds that are not over. */
  unsettled: number;
  /** Leases that are not answered, including abandoned ones. */
  unanswered: number;
  /** Abandoned leases that are not answered. */
  abandoned: number;
  /** Workers that hold tasks. */
  busy: number;
  /** Workers that could start a task at once. */
  free: number;
}

/** The complete state that `plan` decides from. */
export interface PlanState {
  /** Feeds with tasks to hand out, by charged time. Feeds that are held back are left out. */
  readonly feedRanking: IndexedPriorityQueue;
  /** All feeds with tasks to hand out, by charged time without the estimate for tasks in flight. */
  readonly accountRanking: IndexedPriorityQueue;
  /** Worker time charged to all new feeds together, in ms. */
  newFeedsChargedMs: number;
  gates: readonly DispatchGate[];
  /** Feeds by the `wakeAt` of their queues. */
  readonly queueTimers: IndexedPriorityQueue;
  sendTime: SendTime;
  /** The feeds of calls, once a call has had a priority. */
  rankedCalls: Feed[] | undefined;
  readonly concurrency: number;
  readonly batch: 'auto' | number;
  /** Milliseconds that a worker has to give up a task that was cancelled. */
  readonly stopTimeout: number;
  /** Milliseconds that a worker has to give up a task that timed out. */
  readonly grace: number;
  /** Lease blocks show which tasks are running. False if memory cannot be shared. */
  readonly canSeeRunning: boolean;
  /** The workers are threads of this process, so tasks can move things to them. */
  readonly canMove: boolean;
  /** The workers are threads or processes, not inline workers. */
  readonly allowsLongBatches: boolean;
  /** Target running time of a batch in ms: see `updateTarget`. */
  targetMs: number;
  /**
   * Maximum number of tasks handed to one worker in its life; see `recycle.afterTasks`. Tasks that it gave back do not
   * count.
   */
  readonly afterTasks: number | undefined;
  readonly workers: Map<WorkerId, WorkerLedger>;
  /** Smoothed running time of a task over all feeds, in ms; undefined before the first answer. */
  serviceMs: number | undefined;
  /** Estimated time to send a task of the feed that was sent last, in ms. */
  sendMs: number | undefined;
  readonly feeds: Map<number, Feed>;
  /** Number of turns so far, which is the turn of the feed that was served last. */
  turns: number;
  /**
   * Feeds and workers that the current events have changed. Only these are processed. Empty between two calls of
   * `plan`.
   */
  readonly changed: { readonly feeds: Feed[]; readonly workers: WorkerLedger[] };
  /** Feeds that have changed since the ranking was last updated. */
  readonly unranked: Feed[];
  /** Feeds that are held back until answers arrive, by the time at which the last of these answers is due. */
  readonly heldBack: IndexedPriorityQueue;
  /** Workers that can be given tasks, by the number of tasks they hold. */
  readonly workersByLoad: SortedIds;
  /** Workers that hold more tasks than they can run at once, the most loaded first. */
  readonly overloadedWorkers: SortedIds;
  /** Workers from which tasks are being taken back. */
  readonly revokingWorkers: Set<WorkerId>;
  /** Retries that wait for a better worker than `worker`. They are also in `waitingRetry`. */
  readonly avoiding: Map<string, { readonly worker: WorkerId; readonly tasks: Set<Task> }>;
  /** The task that is being taken from its queue only to wait there. */
  passedOver: Task | undefined;
  /** When the set of starting workers last changed; undefined if it is empty. */
  startingSince: number | undefined;
  /** False while tasks wait for held workers and no spare worker can be started. */
  canAddWorker: boolean;
  readonly totals: RunningTotals;
  /** Ordered feeds with in-flight tasks that have sent partial results. */
  readonly emittingOrderedFeeds: Set<StreamId>;
  /** Feeds in which something rests. */
  readonly restingFeeds: Set<Feed>;
  readonly closedFeedCounts: FeedCounters;
  readonly solvers: Map<string, SolverLedger>;
  /** Slots that `resize` has added, beyond those that the pool began with. It may be negative. */
  addedSlots: number;
  nextTask: number;
  /** While true, nothing is handed out. */
  paused: boolean;
  /** Set once waiting tasks are to be cancelled, with the reason; undefined before. */
  cancelWaiting: { readonly reason: unknown } | undefined;
  /** Rate limit for handing out tasks; undefined if there is none. */
  rateLimiter: RateLimiter | undefined;
  /** Time of the current events, in ms of the pool's clock. The caller of `plan` sets it first. */
  now: number;
  /** Time for which `woken` is scheduled; undefined if it is not. */
  wakeAt: number | undefined;
  /** Time of the next look for tasks that wait too long in a worker; undefined if none can. */
  reviewAt: number | undefined;
}

/** The state as all but the plan see it: nothing in it can be changed. */
export type PlanView = View<Omit<PlanState, 'gates'>>;

/** What is kept apart for each named solver: the estimates that its new feeds begin with, and its share of the counts. */
export type SolverLedger = Pick<PlanState, 'serviceMs' | 'sendMs' | 'closedFeedCounts'>;

/** Settings that do not change in the life of a pool. */
export interface PlanConfig
  extends Pick<PlanState, 'concurrency' | 'batch' | 'stopTimeout' | 'grace' | 'canSeeRunning'> {
  readonly canMove?: boolean;
  readonly allowsLongBatches?: boolean | undefined;
  readonly rate?: Rate | undefined;
  readonly afterTasks?: number | undefined;
}

export function newPlanState(config: PlanConfig): PlanState {
  const { concurrency, batch, stopTimeout, grace, canSeeRunning, rate, afterTasks } = config;
  return {
    rankedCalls: undefined,
    gates: [],
    queueTimers: new IndexedPriorityQueue(),
    sendTime: { at: 0 },
    concurrency,
    batch,
    stopTimeout,
    grace,
    canSeeRunning,
    canMove: config.canMove ?? true,
    allowsLongBatches: config.allowsLongBatches ?? false,
    targetMs: TARGET_MS,
    afterTasks,
    workers: new Map(),
    feeds: new Map(),
    turns: 0,
    changed: { feeds: [], workers: [] },
    unranked: [],
    feedRanking: new IndexedPriorityQueue(),
    accountRanking: new IndexedPriorityQueue(),
    heldBack: new IndexedPriorityQueue(),
    workersByLoad: new SortedIds(),
    overloadedWorkers: new SortedIds(),
    revokingWorkers: new Set(),
    avoiding: new Map(),
    passedOver: undefined,
    startingSince: undefined,
    canAddWorker: false,
    totals: { queued: 0, ready: 0, inFlight: 0, unsettled: 0, unanswered: 0, abandoned: 0, busy: 0, free: 0 },
    emittingOrderedFeeds: new Set(),
    restingFeeds: new Set(),
    newFeedsChargedMs: 0,
    serviceMs: undefined,
    sendMs: undefined,
    closedFeedCounts: { pulled: 0, enqueued: 0, done: 0, failed: 0, cancelled: 0, retried: 0 },
    solvers: new Map(),
    addedSlots: 0,
    nextTask: 0,
    paused: false,
    cancelWaiting: undefined,
    rateLimiter: rate && newRateLimiter(rate),
    now: 0,
    wakeAt: undefined,
    reviewAt: undefined,
  };
}

/** True if the feed is over and was removed from the state. */
export const isFeedClosed = ({ feeds }: PlanState, feed: Feed): boolean => feeds.get(feed.id) !== feed;

/** Records that a task no longer waits. */
export function forgetMoving(feed: Feed, task: Task): void {
  if (feed.movingTasks?.delete(task) && feed.movingTasks.size === 0) feed.movingTasks = undefined;
}

/** Returns the number of tasks that have no outcome yet. */
export function unsettled(feed: View<Feed>): number {
  return feed.queue.size + feed.inFlight + feed.waitingRetry.size;
}

/** Returns how many more tasks to request from the source of a feed. */
export function sourceDemand(feed: View<Feed>): number {
  if (!feed.sourceOpen || feed.draining || feed.maxUnsettled === 0) return 0;
  const held = unsettled(feed);
  if (isWellStocked(feed)) return 0;
  const room = Math.min(feed.maxUnsettled - held - feed.untold, roomByBytes(feed, held)) - feed.credits;
  // The low mark is at half. A source that has sent less than it was asked for is asked again when the queue is empty.
  return feed.isPaged && feed.queue.ready > 0 && room < feed.queue.ready + feed.credits ? 0 : room;
}
