import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { Rate } from '../../../base/contract/pool-options.js';
import type { Restored } from '../../../base/contract/source.js';
import type { KeyAndPriority, LeaseId, StreamId, Task, WorkerId } from '../../../base/contract/task.js';
import type { TransferList } from '../../../base/contract/transfer-list.js';
import type { PartsRun } from '../../../base/wire/worker-frames.js';
import type { Loss } from '../../../workers/link/link.js';
import type { DispatchGate } from './dispatch-gate.js';
import type { FeedConfig, FeedCounters } from './feed.js';

/** A failed attempt, with the decision of the feed's retry rule. */
export interface FailedAnswer {
  /** Position of the error among the values of the answer. */
  readonly position: number;
  readonly error: Error;
  /** Another task had spoiled the worker. */
  readonly isExcused?: true | undefined;
  /** Milliseconds until the next attempt; undefined if there is none. */
  readonly retryAfterMs: number | undefined;
  /** Set if the solver threw a `RetryAfterError`: its milliseconds. The retry rule was not asked then. */
  readonly restMs?: number | undefined;
  /** A signal may have caused it. If there is no further attempt, `doubt-ended` gives the task its outcome. */
  readonly isInDoubt?: boolean | undefined;
}

/**
 * Child tasks: the position of their parent in the answer, their values and, if the feed uses marks, one mark for each.
 */
export type Children = readonly [
  position: number,
  values: readonly unknown[],
  marks?: readonly KeyAndPriority[] | undefined,
];

/** An option of the user threw when it was asked about the task at this position of an answer. */
export interface BrokenRule {
  readonly position: number;
  readonly thrown: unknown;
}

/** An event that `plan` handles. */
export type PlanEvent =
  | { readonly type: 'feed-opened'; readonly feed: FeedConfig }
  /** The source or `run()` delivered tasks. */
  | {
      readonly type: 'pulled';
      readonly feed: StreamId;
      readonly values: readonly unknown[];
      /** One mark for each value; undefined if the feed has no marks. */
      readonly marks?: readonly KeyAndPriority[] | undefined;
      /** Estimated size of one of these tasks. */
      readonly taskBytes?: number | undefined;
      /** Credits that were taken back from the source, because these tasks are larger than expected. */
      readonly revoked?: number | undefined;
      /** See `Source.isPaged`. */
      readonly isPaged?: boolean | undefined;
      /** Time limit of these tasks in ms. Default: the limit of the feed. */
      readonly timeout?: number | undefined;
      /** See `Task.maxAttempts`. */
      readonly maxAttempts?: number | undefined;
      /** What a call wants to move with its task. */
      readonly transfer?: TransferList | undefined;
      /** Milliseconds until the tasks enter the queue. */
      readonly delay?: number | undefined;
      /** The tasks can be cancelled individually. */
      readonly cancellable?: boolean | undefined;
      readonly at: number;
    }
  /** The source delivered tasks that have their outcome already. */
  | {
      readonly type: 'restored';
      readonly feed: StreamId;
      readonly tasks: Restored;
      readonly at: number;
    }
  /** The request to the source has returned. Tasks that were available at once have already been reported. */
  | { readonly type: 'asked'; readonly feed: StreamId }
  /** No more tasks will come: the source ended, failed or was closed. */
  | { readonly type: 'source-ended'; readonly feed: StreamId }
  /** Take no more tasks from the source. `source-ended` follows once it is closed. With `makesRoom`, no task waits for the count of results any more. */
  | { readonly type: 'feed-drained'; readonly feed: StreamId; readonly makesRoom?: boolean }
  | { readonly type: 'feed-cancelled'; readonly feed: StreamId; readonly reason: unknown; readonly at: number }
  /** Cancel the tasks with these indices that are cancellable, and their descendants. */
  | {
      readonly type: 'tasks-cancelled';
      readonly feed: StreamId;
      readonly indices: readonly number[];
      readonly reason: unknown;
      readonly at: number;
    }
  /** Finish only tasks that have started. Everything that waits is cancelled, now and later. */
  | { readonly type: 'given-up'; readonly reason: unknown }
  /** No worker can be started: cancel the tasks in the queue of a feed, which stays open. */
  | { readonly type: 'no-workers'; readonly feed: StreamId; readonly reason: unknown }
  | { readonly type: 'rate-changed'; readonly rate: Rate | undefined }
  /** After `paused`, nothing is handed out until `resumed`. */
  | { readonly type: 'paused' | 'resumed' }
  /** The time set by the `wake` command has come. */
  | { readonly type: 'woken' }
  | { readonly type: 'consumed'; readonly feed: StreamId; readonly count: number }
  /** So many more outcomes without a result wait for the consumer, or fewer. */
  | { readonly type: 'untold'; readonly feed: StreamId; readonly count: number }
  /** Tasks of the feed wait for their consumer, and others find no worker. */
  | { readonly type: 'holds-pool'; readonly feed: StreamId }
  /** Tasks wait for held workers, and no spare worker can be started. */
  | { readonly type: 'no-spare-worker' }
  | { readonly type: 'retries-due'; readonly tasks: readonly Task[] }
  /** With a `reason`, the task is cancelled. Without one, it has failed. */
  | { readonly type: 'doubt-ended'; readonly task: Task; readonly reason: Error | undefined }
  | {
      readonly type: 'worker-ready';
      readonly worker: WorkerId;
    }
  | {
      readonly type: 'answered';
      readonly worker: WorkerId;
      readonly leases: LeaseId | LeaseId[];
      readonly values: unknown[];
      readonly failures: readonly FailedAnswer[] | undefined;
      /** Positions of tasks whose results were delivered before. */
      readonly ended?: readonly number[] | undefined;
      readonly children: readonly Children[] | undefined;
      readonly broken?: readonly BrokenRule[] | undefined;
      readonly ranMs: number;
      readonly times: number[] | undefined;
      readonly at: number;
      /** The tasks were never sent, because they could not be cloned. */
      readonly unsent?: boolean;
    }
  /** The worker returned these leases. They were not started and never will be. */
  | {
      readonly type: 'taken-back';
      readonly worker: WorkerId;
      readonly leases: LeaseId[];
      /** They were taken through shared memory, and the worker has not noticed yet. */
      readonly isUnnoticed?: true;
      /** More of those that were asked back may follow. */
      readonly isPart?: true | undefined;
    }
  /** The pool was resized. `by` is the change in the number of slots. */
  | { readonly type: 'resized'; readonly by: number }
  /** Partial results arrived. They do not settle their tasks. */
  | { readonly type: 'parts'; readonly worker: WorkerId; readonly runs: readonly PartsRun[]; readonly at: number }
  /** An attempt exceeded its time limit. It has failed, whatever the worker still answers. */
  | {
      readonly type: 'timed-out';
      readonly worker: WorkerId;
      readonly lease: LeaseId;
      readonly error: Error;
      readonly retryAfterMs: number | undefined;
      readonly ranMs: number;
      readonly at: number;
    }
  /** The worker gets no new tasks and stops once it has finished the ones it holds. */
  | { readonly type: 'worker-retiring'; readonly worker: WorkerId }
  /** The worker did not start or give up a task in time and is being terminated by force. */
  | { readonly type: 'worker-ending'; readonly worker: WorkerId }
  /** The worker stopped as requested. */
  | { readonly type: 'worker-gone'; readonly worker: WorkerId }
  /** The worker was lost while it ran the leases in `running`; undefined if that is unknown. */
  | {
      readonly type: 'worker-lost';
      readonly worker: WorkerId;
      readonly running: readonly LeaseId[] | undefined;
      readonly loss: Loss;
      readonly at: number;
    };

/** An event that calls for no decision. `record` handles it, between two plans, and returns no commands. */
export type PlanNote =
  | { readonly type: 'gate-added' | 'gate-removed'; readonly gate: DispatchGate }
  /** These tasks of a `lease` command are about to be sent. */
  | { readonly type: 'sending'; readonly tasks: readonly Task[]; readonly at: number }
  /** So many tasks were sent, and it took `copyingMs` to copy them. */
  | {
      readonly type: 'sent';
      readonly feed: StreamId;
      readonly count: number;
      readonly copyingMs: number;
      readonly at: number;
    }
  /** Whether any worker is starting. */
  | { readonly type: 'workers-starting'; readonly isStarting: boolean; readonly at: number }
  /** Ends `no-spare-worker`. */
  | { readonly type: 'can-add-worker' }
  /** Like `consumed`, for a feed in which no task waits for room: see `hasAmpleRoom`. */
  | { readonly type: 'consumed-at-once'; readonly feed: StreamId; readonly count: number };

/** A command that `plan` returns. Commands are executed in order. */
export type Command =
  /** Child tasks were queued. The outcome of their parent follows. */
  | {
      readonly type: 'enqueued';
      readonly feed: StreamId;
      readonly parent: Task;
      readonly tasks: readonly Task[];
    }
  | {
      readonly type: 'lease';
      readonly worker: WorkerId;
      readonly feed: StreamId;
      readonly first: LeaseId;
      readonly tasks: readonly Task[];
      /** Number of results that each task may send for now; 0 if each task can have only one result. */
      readonly credit: number;
    }
  /** Take back up to `count` unstarted tasks, the last ones first, then report `taken-back`. */
  | { readonly type: 'take-back'; readonly worker: WorkerId; readonly count: number }
  /** Allow a task to send `until` results in total. */
  | { readonly type: 'credit'; readonly worker: WorkerId; readonly lease: LeaseId; readonly until: number }
  | { readonly type: 'abort'; readonly worker: WorkerId; readonly leases: LeaseId[]; readonly reason: unknown }
  | {
      readonly type: 'deliver';
      readonly feed: StreamId;
      readonly worker: WorkerId;
      readonly tasks: readonly Task[];
      readonly values: readonly unknown[];
      /** Running time of each task in ms, or one number if only the mean is known. */
      readonly times: readonly number[] | number;
    }
  /** Deliver partial results. They do not settle their task. */
  | {
      readonly type: 'parts';
      readonly feed: StreamId;
      readonly worker: WorkerId;
      readonly task: Task;
      readonly values: readonly unknown[];
    }
  /** A task is done. Its results were delivered before. */
  | { readonly type: 'ended'; readonly feed: StreamId; readonly task: Task }
  | { readonly type: 'fail'; readonly feed: StreamId; readonly task: Task; readonly last: FailedAttempt }
  /** End the stream with an error, after the outcomes that came before. */
  | { readonly type: 'fatal'; readonly feed: StreamId; readonly error: unknown }
  | { readonly type: 'cancel'; readonly feed: StreamId; readonly tasks: readonly Task[]; readonly reason: unknown }
  | { readonly type: 'retry'; readonly task: Task; readonly afterMs: number }
  /** Only for observers: the solver has asked to run the task later. The plan keeps that time itself. */
  | { readonly type: 'postponed'; readonly task: Task; readonly last: FailedAttempt; readonly afterMs: number }
  /** Like `retry`, before the first attempt. */
  | { readonly type: 'delay'; readonly task: Task; readonly afterMs: number }
  | { readonly type: 'forget-retry'; readonly task: Task }
  /** Find out whether a signal has caused the last failure of the task, then report `doubt-ended`. */
  | { readonly type: 'doubt'; readonly task: Task; readonly last: FailedAttempt }
  /** Request `count` tasks from the source, then report `asked`. */
  | { readonly type: 'pull'; readonly feed: StreamId; readonly count: number }
  /** Report `woken` at this time, instead of any time set before; `undefined` cancels the timer. */
  | { readonly type: 'wake'; readonly at: number | undefined }
  /** Close the source, then report `source-ended`. */
  | { readonly type: 'close-source'; readonly feed: StreamId }
  /** Every task of the feed has its outcome, and no more can come. */
  | { readonly type: 'feed-over'; readonly feed: StreamId; readonly counts: Readonly<FeedCounters> };
