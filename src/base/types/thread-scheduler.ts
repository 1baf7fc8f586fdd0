import type { Serializer } from '../serialization/serializer.js';

/**
 * Creates the tasks of a scheduler (task source) that runs in a dedicated thread. `data` is the value passed to
 * `fromThread`. `signal` is aborted when the run needs no more tasks.
 */
export type TaskFactory<T, D = unknown> = (data: D, signal: AbortSignal) => Iterable<T> | AsyncIterable<T>;

/** A scheduler as `exposeScheduler` returns it. It carries the types of its tasks and of its data. */
export interface SchedulerModule<T, D = unknown> {
  readonly tasks: TaskFactory<T, D>;
  /** See `PoolOptions.serializer`. */
  readonly serializer?: Serializer | undefined;
}

/** Creates one `Worker`, in the form that bundlers recognize: `() => new Worker(new URL(…), { type: 'module' })`. */
export type WorkerFactory = () => {
  /** Sends a message to the worker. */
  postMessage(data: unknown): void;
};

/**
 * The script of a scheduler thread: the URL of a file that calls `exposeScheduler`, or a function without parameters
 * that creates the worker. `WorkerOf` gives it the types of its tasks and of its data.
 */
export type SchedulerSource<T = unknown, D = never> = (URL | WorkerFactory) & {
  /**
   * Exists only as a type.
   *
   * @hidden
   */
  readonly '~scheduler'?: (data: D) => T;
};

/** A scheduler made by `fromThread`. */
export interface ThreadScheduler<T> {
  /** The script or module of the scheduler. */
  readonly fromThread: SchedulerSource | SchedulerModule<T, never>;
  /** The argument for the scheduler's `tasks` function. */
  readonly data: unknown;
  /**
   * Exists only as a type.
   *
   * @hidden
   */
  readonly [scheduled]?: T;
}

declare const scheduled: unique symbol;
