import type { SolverHooks, TaskContext } from './solver.js';

/**
 * How a pool collects tasks for a batch solver. The idea and its three settings are those of the batchers of Broadway.
 *
 * @typeParam T - task.
 */
export interface WindowOptions<T = unknown> {
  /** Maximum number of tasks in a window, a whole number from 1. Not above `rate.limit` or `recycle.afterTasks`. */
  readonly size: number;
  /**
   * Milliseconds that a window waits for more tasks, from 0, counted from when its first task was queued. Then it goes to
   * the next free worker, and grows until there is one. It does not wait if a stream with a task in it cannot add
   * another, for example because its scheduler has ended, or if the pool is closed. Default 10.
   */
  readonly withinMs?: number | undefined;
  /**
   * Returns the group of a task, such as its table or its model. Only tasks of the same group share a window. Groups are
   * compared as in a `Map`, and a group without tasks takes no memory. The function is called when a task is queued; what
   * it throws errors the stream or rejects the call. Default: any tasks of the pool may share a window.
   */
  by?(task: T): unknown;
}

/** Describes the current window to its batch solver, and lets the solver add child tasks. */
export interface BatchContext<T = unknown> extends Pick<TaskContext, 'aborted' | 'workerId' | 'recycleWorker'> {
  /**
   * Aborted when the solver should give up the window: all its tasks were cancelled, the `timeout` of one of them has
   * passed, or the pool is terminated.
   */
  readonly signal: AbortSignal;
  /** `TaskContext.taskId` of each task. */
  readonly taskIds: readonly number[];
  /** `TaskContext.attempt` of each task, from 1. */
  readonly attempts: readonly number[];
  /**
   * Adds a child task, like `TaskContext.enqueue`. It is queued in the stream of its parent, if the parent succeeds.
   *
   * @param parent - position of the parent in the window, from 0.
   * @throws RangeError: the window has no such position. Error: the window is already settled.
   */
  enqueue(task: T, parent: number): void;
  /** Reports progress for every task of the window, like `TaskContext.report`. */
  report(value: unknown): void;
}

/**
 * Solves a window of at least one task. Returns an array with one result for each task, in their order, or a promise of
 * it. An `Error` in place of a result fails that task alone, as in DataLoader. A promise in its place is awaited.
 */
export type SolveBatch<T, R> = (
  tasks: T[],
  context: BatchContext<T>,
) => readonly (R | Error | PromiseLike<R | Error>)[] | PromiseLike<readonly (R | Error | PromiseLike<R | Error>)[]>;

/** A batch solver with its hooks, as `exposeBatchSolver` returns it. `T` is the type of one task, `R` of one result. */
export interface BatchSolverModule<T, R> {
  readonly solveBatch: SolveBatch<T, R>;
  readonly hooks: SolverHooks;
}
