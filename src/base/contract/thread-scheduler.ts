import type { WorkerLike } from './worker-input.js';

/**
 * Makes the tasks of a scheduler that runs in a thread of its own. `data` is what `fromThread` was given. `signal` is
 * aborted when the run needs no more tasks.
 */
export type MakeTasks<T, D = unknown> = (data: D, signal: AbortSignal) => Iterable<T> | AsyncIterable<T>;

/** A scheduler as `exposeScheduler` returns it. It carries the types of its tasks and of its data. */
export interface SchedulerModule<T, D = unknown> {
  readonly tasks: MakeTasks<T, D>;
}

/**
 * What a scheduler thread is started from: the URL of a file that calls `exposeScheduler`, or a function without
 * parameters that makes the worker.
 */
export type ThreadInput = URL | (() => WorkerLike);

/** A scheduler made by `fromThread`. */
export interface ThreadScheduler<T> {
  /** What the scheduler is started from. */
  readonly fromThread: ThreadInput | SchedulerModule<T, never>;
  /** What `tasks` of the scheduler is called with. */
  readonly data: unknown;
  /** Exists only as a type, never at run time. */
  readonly [scheduled]?: T;
}

declare const scheduled: unique symbol;

/** The schedulers among the exports of a scheduler file. */
export type SchedulerOf<M> = Extract<M[keyof M], SchedulerModule<unknown, never>>;

/**
 * Type of the tasks. If `M` is the type of a scheduler file, `typeof import('./tasks.worker.js')`, it is the task type
 * of its scheduler. Any other `M` is the task type itself.
 */
export type ScheduledBy<M> = [SchedulerOf<M>] extends [never]
  ? M
  : SchedulerOf<M> extends SchedulerModule<infer T, never>
    ? T
    : never;

/** Type of the `data` that the scheduler of a file expects. */
export type DataOf<M> = [SchedulerOf<M>] extends [never]
  ? unknown
  : SchedulerOf<M> extends SchedulerModule<unknown, infer D>
    ? D
    : never;

/** The argument `data`. It may be omitted if its type allows `undefined`. */
export type DataArgument<D> = undefined extends D ? [data?: D] : [data: D];
