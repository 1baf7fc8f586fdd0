import type { Rate } from './pool-options.js';
import type { Marks, Task, WorkerId } from './task.js';

/** `PerKey` with its defaults. */
export interface KeyRules {
  readonly concurrency: number;
  readonly rate: Rate | undefined;
  readonly fair: boolean;
}

/** The settings of a routing queue. */
export interface Routing extends KeyRules {
  readonly patience: number;
}

/** Describes which queue a feed needs. */
export interface QueueKind {
  readonly ranked: boolean;
  readonly keyed: boolean;
  /** Results are emitted in task order, so an overtaken task must keep a place among the buffered results. */
  readonly ordered: boolean;
  /** Set if the tasks have limits per key, an affinity or an id. */
  readonly routing?: Routing | undefined;
}

/** The terms on which a queue chooses a task and its worker. At least one worker meets them. */
export interface WorkerChoice {
  /** The worker must have this label, and hold fewer than `loadLimit` tasks. */
  readonly label: string | undefined;
  readonly loadLimit: number;
  /** As in `peek`. */
  readonly fresh: number;
  /** No task may overtake the one that `peek` finds. */
  readonly inTurn: boolean;
}

/**
 * Holds the tasks that wait to be handed out, in its own order.
 *
 * A task that was handed out keeps its place among the buffered results until its own result is taken, even if it comes
 * back. Such a `returned` task needs no new place when it is taken again; all other tasks are fresh and need one.
 */
export interface TaskQueue {
  /** Number of waiting tasks. */
  readonly size: number;
  /** Number of waiting tasks that could be taken now, as far as the queue can tell. */
  readonly ready: number;
  /** Number of waiting tasks that already hold a place among the buffered results. */
  readonly returned: number;
  /** The queue that this one wraps. The plan may replace it with another that holds the same tasks. */
  inner?: TaskQueue;
  /** Its tasks may not wait in a worker. */
  readonly startsAtOnce?: boolean | undefined;
  /** Its policy needs a plan whenever there is more room for results. */
  readonly followsRoom?: boolean | undefined;
  /** The plan calls `takeFor` instead of `take`. */
  readonly choosesWorker?: boolean | undefined;
  /** Returns the task that `take(1, fresh)` would return. */
  peek(fresh: number): Task | undefined;
  push(task: Task, marks?: Marks): void;
  /** Puts back tasks that had been taken, because they were not started or are due for a retry. */
  putBack(tasks: readonly Task[]): void;
  /** Takes up to `count` tasks that need at most `fresh` new places among the results. A suspect is taken alone. */
  take(count: number, fresh: number): Task[];
  /**
   * Takes one task for one of the free workers. If it returns undefined, it has nothing ready until the next plan. Called
   * only if `peek(fresh)` finds a task.
   */
  takeFor?(terms: WorkerChoice): readonly [Task, WorkerId] | undefined;
  /**
   * Begins or ends the rest of a key, or with `NO_KEY` of all tasks that have none. Meanwhile they are not `ready`. The
   * plan calls this on each wrapper, and then on the queue in it.
   */
  rest?(key: unknown, isResting: boolean): void;
  /** Called when tasks are settled, so that tasks that waited for them can go. */
  settled(tasks: readonly Task[]): void;
  /** Called for a task that had its outcome without being queued, so that no place is kept for it. */
  skip?(task: Task): void;
  /** Removes a waiting task in constant or logarithmic time. Returns false if it does not wait here. */
  remove(task: Task): boolean;
  /** Removes all tasks and returns them in order. */
  clear(): Task[];
}
