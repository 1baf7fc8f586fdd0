import { IdMap } from '../../../base/collections/id-map.js';
import { SortedIds } from '../../../base/collections/ids-by-load.js';
import { IndexedPriorityQueue } from '../../../base/collections/indexed-priority-queue.js';
import { ReusableList } from '../../../base/collections/reusable-list.js';
import type { Rate, Rerun } from '../../../base/contract/pool-options.js';
import type { FeedId, Inherited, LeaseId, Marks, Task, WorkerId } from '../../../base/contract/task.js';
import type { TaskQueue } from '../../../base/contract/task-queue.js';
import type { Router } from '../../queue/routing/router.js';
import type { RoutingQueue } from '../../queue/routing/routing-queue.js';
import type { Lane } from './lanes.js';
import { type ByteLimit, isWellStocked, roomByBytes } from './look-ahead.js';
import { newRateLimiter, type RateLimiter } from './rate-limiter.js';
import type { ResultOrder } from './result-order.js';
import type { Families } from './task-families.js';
import { newWindowState, type WindowRules } from './window-state.js';
import type { WorkerLedger } from './worker-ledger.js';

export { ABANDONED, type Abandonment, type WorkerLedger } from './worker-ledger.js';

/** What the dispatch must know about a feed. */
export interface FeedConfig {
  readonly id: FeedId;
  /** Name of the solver of its tasks, if the workers have named solvers. */
  readonly solver?: string | undefined;
  /** Only workers with this label get its tasks. Ignored unless the pool `hasLabels`. */
  readonly label?: string | undefined;
  queue: TaskQueue;
  /** Maximum number of unsettled tasks, including those requested from the source. 0 for calls, which have none. */
  maxUnsettled: number;
  /** Undefined if the size of tasks does not matter. */
  readonly byteLimit?: ByteLimit | undefined;
  /** Is told of each task of the source. Returns its index and its earlier attempts, in a run that other controllers have begun. */
  readonly adopt?: ((task: Task) => Inherited | undefined) | undefined;
  resultCapacity: number;
  /** Maximum size of the results that wait. Undefined: no limit. */
  readonly resultBytes?: number | undefined;
  /** Number of tasks that the workers of the pool run at a time, spare ones apart. Undefined: unknown. */
  slots?: number | undefined;
  /** `resultCapacity` is a default, which grows to twice the slots of the hosts. */
  readonly growsWithSlots?: boolean | undefined;
  /** Number of lost workers after which a task fails. */
  readonly maxAttempts: number;
  /** Time limit of an attempt in ms, for tasks without a limit of their own. */
  readonly timeout: number | undefined;
  /**
   * What happens when a task that has delivered some of its results is run again; undefined if each task can have only
   * one result.
   */
  readonly rerun?: Rerun | undefined;
  /** Results are delivered in the order of the tasks. */
  readonly ordered?: boolean;
  /** Some of the tasks have a time limit. */
  readonly hasTimeouts: boolean;
}

/** One stream of tasks. Its counts are part of the conservation invariant. */
export interface Feed extends FeedConfig {
  /** Waiting tasks that will move something; undefined while there are none. */
  movingTasks: Set<Task> | undefined;
  /** The queue, if the tasks have limits per key, an affinity or an id. */
  readonly routed: RoutingQueue | undefined;
  /** The source may still deliver tasks. */
  sourceOpen: boolean;
  /** The source must not be asked for more. */
  draining: boolean;
  /** Tasks requested from the source and not yet delivered. */
  credits: number;
  /** Number of source requests in progress. Tasks that are available at once are reported before a request returns. */
  pendingPulls: number;
  /** Number of tasks pulled so far, which is the index of the next one. */
  pulled: number;
  enqueued: number;
  inFlight: number;
  /** Tasks that wait for the time of their next attempt. */
  readonly waitingRetry: Set<Task>;
  /** Those of them that wait for their delay, with their marks, or for the gate. Users see them as queued. */
  delayed: Map<Task, Marks | undefined | 'parked'> | undefined;
  /** Undefined if any worker may get its tasks. */
  readonly lane: Lane | undefined;
  /**
   * Tasks that keep their keys because an abandoned attempt may still be running. They have their outcome or wait for
   * their next attempt.
   */
  readonly lockedKeys: Map<Task, HeldKey>;
  done: number;
  failed: number;
  cancelled: number;
  retried: number;
  /** Results that the consumer has not taken yet. */
  unconsumed: number;
  /** Tasks whose outcome has no result, and waits for the consumer. They still count against `maxUnsettled`. */
  untold: number;
  /** Room for results that is not to be used, because the server of a pool over many machines could not hold them. */
  withheld: number;
  /** Recent estimate of the size of a result; 0 while nothing is known. */
  resultSize: number;
  /** Its tasks have kept workers from other tasks while they waited for their consumer. */
  hasHeldPool: boolean;
  /** The source is asked for pages of tasks. */
  isPaged: boolean;
  /** A task of the feed was seen to give several results. */
  isMultiResult: boolean;
  /** In-flight tasks that have sent partial results, in the order of their turns for credit. */
  readonly emittingTasks: Set<Task>;
  /** Results that in-flight tasks may still send, beyond one each. Negative if tasks have already sent theirs. */
  outstandingResultCredit: number;
  /** Undefined if results are delivered as they arrive. */
  readonly order: ResultOrder | undefined;
  /** The last turn for result room went to a new task. */
  servedNewTaskLast: boolean;
  /** Recent estimate of the running time of a task in ms; undefined while nothing is known. */
  serviceMs: number | undefined;
  /** Recent estimate of the time it takes to send a task in ms; undefined while nothing is known. */
  sendMs: number | undefined;
  /** Recent estimate of the size of a task; 0 while nothing is known. */
  taskBytes: number;
  /** Adaptive batch size: tasks per message for each task that a worker can run at once. */
  batch: number;
  /** Worker time charged to the feed, in ms. Only differences between feeds matter. */
  chargedMs: number;
  /** The part of `chargedMs` that is an estimate, for tasks in flight. */
  estimatedInFlightMs: number;
  /** The feed had a task to hand out when it was last ranked. */
  isRanked: boolean;
  /** The queued tasks are held back because they are too few for a message. */
  isCoalescing: boolean;
  /** No task of the feed has come back from a worker yet. */
  isNew: boolean;
  /** In-flight tasks that were handed out while the feed was new. */
  unmeasuredInFlight: number;
  /** Turn in which the feed was last served. Of feeds with equal charges, the one with the lowest turn goes first. */
  lastServedTurn: number;
  /** Tasks that can be cancelled individually. */
  readonly families: Families;
  /** Workers that were given tasks of the feed since it last had none in flight. */
  workersUsed: Set<WorkerId>;
  /** The feed's current contribution to `PlanState.totals`. */
  countedQueued: number;
  countedReady: number;
  countedInFlight: number;
  isCounted: boolean;
  /** Whether the feed is in `PlanState.changed`. */
  isChanged: boolean;
  /** Whether the feed is in `PlanState.unranked`. */
  needsRanking: boolean;
}

/** The lease of an abandoned attempt that keeps its task's key locked. */
export interface HeldKey {
  readonly worker: WorkerId;
  readonly lease: LeaseId;
  /** The time of the task's next attempt has come. */
  isDue: boolean;
}

/** Final task counts of one feed, or the sum over all feeds that are over. */
export interface FeedCounters {
  pulled: number;
  enqueued: number;
  done: number;
  failed: number;
  cancelled: number;
  retried: number;
}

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

/** Holds tasks back for limits that are kept outside the plan. It reports `woken` when more of them may go. */
export interface Gate {
  /** Returns how many tasks a worker may get now, from the `head` of a feed on. Without these: whether it may get a window. */
  allowance(worker: WorkerLedger, feed?: Feed, head?: Task): number;
  /** Whether a task that is taken from its queue must wait for something of its own. It then goes to `park`. */
  parks(task: Task): boolean;
  park?(feed: Feed, task: Task): void;
  leased?(worker: WorkerLedger, first: LeaseId, tasks: readonly Task[]): void;
  /** Called after the events of each plan. Returns tasks of ordered feeds that are to make way for their head. */
  review?(): readonly Task[];
}

/** The complete state that `plan` decides from. */
export interface PlanState extends Lane {
  /** All lanes, the one that was served longest ago first. Undefined if labels are ignored. */
  lanes: Map<string | undefined, Lane> | undefined;
  gate: Gate | undefined;
  /** The feeds of calls, once a call has had a priority. */
  rankedCalls: Feed[] | undefined;
  readonly concurrency: number;
  readonly batch: 'auto' | number;
  /** Milliseconds that a worker has to give up a task that was cancelled. */
  readonly stopTimeout: number;
  /** Milliseconds that a worker has to give up a task that timed out or was preempted. */
  readonly grace: number;
  /** Lease blocks show which tasks are running. False if memory cannot be shared. */
  readonly canSeeRunning: boolean;
  /** The workers are threads of this process, so tasks can move things to them. */
  readonly canMove: boolean;
  /** Milliseconds that a task and its answer travel, if the workers are on other machines; otherwise 0. */
  transitMs: number;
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
  readonly feeds: IdMap<Feed>;
  /** Number of turns so far, which is the turn of the feed that was served last. */
  turns: number;
  /**
   * Feeds and workers that the current events have changed. Only these are processed. Empty between two calls of
   * `plan`.
   */
  readonly changed: { readonly feeds: ReusableList<Feed>; readonly workers: ReusableList<WorkerLedger> };
  /** Feeds that have changed since the ranking was last updated. */
  readonly unranked: ReusableList<Feed>;
  /** Feeds that are held back until answers arrive, by the time at which the last of these answers is due. */
  readonly heldBack: IndexedPriorityQueue;
  /** Workers that can be given tasks, by the number of tasks they hold. */
  readonly workersByLoad: SortedIds;
  /** Workers that hold more tasks than they can run at once, the most loaded first. */
  readonly overloadedWorkers: SortedIds;
  /** Workers from which tasks are being taken back. */
  readonly revokingWorkers: Set<WorkerId>;
  readonly totals: RunningTotals;
  /** Ordered feeds with in-flight tasks that have sent partial results. */
  readonly emittingOrderedFeeds: Set<FeedId>;
  readonly closedFeedCounts: FeedCounters;
  readonly solvers: Map<string, SolverLedger>;
  /** Slots that hosts have brought. A pool on one machine knows its own from the start. */
  addedSlots: number;
  nextTask: number;
  /** While true, nothing is handed out. */
  paused: boolean;
  /** Set once waiting tasks are to be cancelled, with the reason; undefined before. */
  cancelWaiting: { readonly reason: unknown } | undefined;
  /** Rate limit for handing out tasks; undefined if there is none. */
  readonly rateLimiter: RateLimiter | undefined;
  /** Undefined until a feed with a routing queue is opened. */
  router: Router | undefined;
  /** Time of the current events, in ms of the pool's clock. The caller of `plan` sets it first. */
  now: number;
  /** Time for which `woken` is scheduled; undefined if it is not. */
  wakeAt: number | undefined;
  /** Time of the next look for tasks that wait too long in a worker; undefined if none can. */
  reviewAt: number | undefined;
}

/** What is kept apart for each named solver: the estimates that its new feeds begin with, and its share of the counts. */
export type SolverLedger = Pick<PlanState, 'serviceMs' | 'sendMs' | 'closedFeedCounts'>;

/** Settings that do not change in the life of a pool. */
export interface PlanConfig
  extends Pick<PlanState, 'concurrency' | 'batch' | 'stopTimeout' | 'grace' | 'canSeeRunning'> {
  readonly canMove?: boolean;
  readonly rate?: Rate | undefined;
  /** Workers may have labels, so the label of a feed counts. */
  readonly hasLabels?: boolean | undefined;
  readonly window?: WindowRules | undefined;
  readonly afterTasks?: number | undefined;
}

export function newPlanState(config: PlanConfig): PlanState {
  const { concurrency, batch, stopTimeout, grace, canSeeRunning, rate, afterTasks } = config;
  const state: PlanState = {
    label: undefined,
    lanes: undefined,
    rankedCalls: undefined,
    gate: undefined,
    concurrency,
    batch,
    stopTimeout,
    grace,
    canSeeRunning,
    canMove: config.canMove ?? true,
    transitMs: 0,
    afterTasks,
    workers: new Map(),
    feeds: new IdMap(),
    turns: 0,
    changed: { feeds: new ReusableList(), workers: new ReusableList() },
    unranked: new ReusableList(),
    feedRanking: new IndexedPriorityQueue(),
    accountRanking: new IndexedPriorityQueue(),
    heldBack: new IndexedPriorityQueue(),
    workersByLoad: new SortedIds(),
    overloadedWorkers: new SortedIds(),
    revokingWorkers: new Set(),
    totals: { queued: 0, ready: 0, inFlight: 0, unsettled: 0, unanswered: 0, abandoned: 0, busy: 0, free: 0 },
    emittingOrderedFeeds: new Set(),
    newFeedsChargedMs: 0,
    serviceMs: undefined,
    sendMs: undefined,
    closedFeedCounts: { pulled: 0, enqueued: 0, done: 0, failed: 0, cancelled: 0, retried: 0 },
    solvers: new Map(),
    windows: config.window && newWindowState(config.window),
    addedSlots: 0,
    nextTask: 0,
    paused: false,
    cancelWaiting: undefined,
    rateLimiter: rate && newRateLimiter(rate),
    router: undefined,
    now: 0,
    wakeAt: undefined,
    reviewAt: undefined,
  };
  if (config.hasLabels) state.lanes = new Map([[undefined, state]]);
  return state;
}

/** True if the feed is over and was removed from the state. */
export const isFeedClosed = ({ feeds }: PlanState, feed: Feed): boolean => feeds.get(feed.id) !== feed;

/** Records that a task no longer waits. */
export function forgetMoving(feed: Feed, task: Task): void {
  if (feed.movingTasks?.delete(task) && feed.movingTasks.size === 0) feed.movingTasks = undefined;
}

/** Returns the number of tasks that have no outcome yet. */
export function unsettled(feed: Feed): number {
  return feed.queue.size + feed.inFlight + feed.waitingRetry.size;
}

/** Returns how many more tasks to request from the source of a feed. */
export function sourceDemand(feed: Feed): number {
  if (!feed.sourceOpen || feed.draining || feed.maxUnsettled === 0) return 0;
  const held = unsettled(feed);
  if (isWellStocked(feed)) return 0;
  const room = Math.min(feed.maxUnsettled - held - feed.untold, roomByBytes(feed, held)) - feed.credits;
  // The low mark is at half. A source that has sent less than it was asked for is asked again when the queue is empty.
  return feed.isPaged && feed.queue.ready > 0 && room < feed.queue.ready + feed.credits ? 0 : room;
}
