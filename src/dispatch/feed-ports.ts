import type { Source } from '../base/contract/source.js';
import type { KeyAndPriority, Task } from '../base/contract/task.js';
import type { TaskSink } from '../results/result-sink.js';
import type { FeedCounters } from './plan/model/plan-state.js';

/** Connects a feed to the source of its tasks and the receiver of its outcomes. */
export interface FeedPorts extends TaskSink {
  readonly source: Source;
  /** Name of the solver of its tasks, if the workers have named solvers. */
  readonly solver?: string | undefined;
  /**
   * Returns what the options `key` and `priority` say about each task; undefined if neither is set. May throw: the feed
   * then fails.
   */
  readonly marks: ((values: readonly unknown[]) => readonly KeyAndPriority[]) | undefined;
  /**
   * Returns the ms until the next attempt of a task whose current attempt ended in `thrown`; undefined if there is
   * none. May throw: the feed then fails.
   */
  retryAfter(task: Task, thrown: unknown): number | undefined;
  /** See `FeedRequest.keepsFailures`. */
  readonly keepsFailures?: boolean | undefined;
  /** The option `payload`. May throw: the task then fails. */
  readonly payload?: ((value: unknown) => unknown) | undefined;
  /** See `Stage.sizeOf`. */
  readonly sizeOf?: ((value: unknown) => number) | undefined;
  /** Receives what a running task reports. May throw: the feed then fails. */
  progress?(task: Task, value: unknown): void;
  /** Every task has its outcome, and no more can come. */
  over(counts: Readonly<FeedCounters>): void;
  /** The feed cannot go on. `unqueued`: values of the source that did not become tasks for that reason. */
  fatal(error: unknown, unqueued?: readonly unknown[]): void;
}
