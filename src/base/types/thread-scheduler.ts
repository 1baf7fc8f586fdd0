import type { Serializer } from '../serialization/serializer.js';

/**
 * Makes the tasks of a scheduler that runs in a thread of its own. `data` is what `fromThread` was given. `signal` is
 * aborted when the run needs no more tasks.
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
 * What a scheduler thread is started from: the URL of a file that calls `exposeScheduler`, or a function without
 * parameters that makes the worker. `WorkerOf` gives it the types of its tasks and of its data.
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
  /** What the scheduler is started from. */
  readonly fromThread: SchedulerSource | SchedulerModule<T, never>;
  /** What `tasks` of the scheduler is called with. */
  readonly data: unknown;
  /**
   * Exists only as a type.
   *
   * @hidden
   */
  readonly [scheduled]?: T;
}

declare const scheduled: unique symbol;
