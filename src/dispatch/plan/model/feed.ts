import type { Heap } from '../../../base/collections/heap.js';
import type { Rerun } from '../../../base/contract/pool-options.js';
import type { LeaseId, StreamId, Task, WorkerId } from '../../../base/contract/task.js';
import type { TaskQueue } from '../../../base/contract/task-queue.js';
import type { ByteLimit } from './look-ahead.js';
import type { ResultOrder } from './result-order.js';
import type { Families } from './task-families.js';

/** What the dispatch must know about a feed. */
export interface FeedConfig {
  readonly id: StreamId;
  /** Name of the solver of its tasks, if the workers have named solvers. */
  readonly solver?: string | undefined;
  queue: TaskQueue;
  /** Maximum number of unsettled tasks, including those requested from the source. 0 for calls, which have none. */
  maxUnsettled: number;
  /** Undefined if the size of tasks does not matter. */
  readonly byteLimit?: ByteLimit | undefined;
  /** Called for each task of the source. */
  readonly onQueued?: ((task: Task) => void) | undefined;
  resultCapacity: number;
  /** Maximum size of the results that wait. Undefined: no limit. */
  readonly resultBytes?: number | undefined;
  /** Number of tasks that the workers of the pool run at a time, spare ones apart. Undefined: unknown. */
  slots?: number | undefined;
  /** `resultCapacity` is a default, which grows to twice the number of slots. */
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
  /** Those of them that wait for their `delay`. Users see them as queued. */
  delayed: Set<Task> | undefined;
  /** Those of them that get no further attempt, and wait for `doubt-ended`. */
  inDoubt: Set<Task> | undefined;
  /** Undefined until a task has had to rest. */
  rests: Rests | undefined;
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

/** What rests in a feed, and until when, in ms of the pool's clock. */
export interface Rests {
  /** When each task is due, and the rest of its key may end. The task may have been cancelled since. */
  readonly ends: Heap<{ readonly task: Task; readonly at: number }>;
  /** `NO_KEY` stands for all tasks without a key. */
  readonly keys: Map<unknown, number>;
}

/** The lease of an abandoned attempt that keeps its task's key locked. */
interface HeldKey {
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
