// Schedulers (task sources) as users give them.

import type { InteropObservable, Observable } from 'rxjs';
import type { Serializer } from '../serialization/serializer.js';

/**
 * The source of a pool's tasks, not an RxJS scheduler. It is a `TaskSource`, such as an array, a generator, a stream or
 * an Observable, or a function that returns a new one for each run.
 *
 * The function receives `from` and `signal`. `from` is the index of the first task to produce, which is 0 unless the
 * run resumes from a `journal`. `signal` is aborted if the run stops before the source has ended; pass it to any I/O
 * that the source awaits.
 *
 * To keep the defaults of a generator function, pass it as `() => files()`.
 *
 * @remarks
 * No argument is passed for a parameter with a default value, or for those after it. The exception is `from`, which is
 * always passed in a run that can resume.
 *
 * The function's result is not awaited: to await something first, write an async generator.
 *
 * What the source throws once its `signal` is aborted counts as its end, not as a failure.
 *
 * See [the guide on schedulers](../../docs/guides/schedulers.md).
 */
export type Scheduler<T> = TaskSource<T> | ((from: number, signal: AbortSignal) => TaskSource<T>);

/**
 * One stream of tasks: an iterable, an async iterable such as a Node `Readable`, a web `ReadableStream`, an Observable, or
 * what `fromDemand`, `fromThread` or `fromProcess` returned.
 *
 * @opaque
 */
export type TaskSource<T> =
  | ThreadScheduler<T>
  | ProcessScheduler<T>
  | DemandScheduler<T>
  | InteropObservable<T>
  | RxjsObservable<T>
  | ReadableStreamLike<T>
  | AsyncIterable<T>
  | Iterable<T>
  | T[]
  | TasksOfTheWorker<NoInfer<T>>;

/** A scheduler (task source) created by `fromDemand`. */
export interface DemandScheduler<T> {
  /** Creates the Observable of tasks from an Observable that emits how many tasks the pool requests. */
  readonly fromDemand: (demand$: Observable<number>) => Observable<T>;
}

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

/** A scheduler made by `fromProcess`. */
export interface ProcessScheduler<T> {
  /** The file of the scheduler, or what `exposeScheduler` returned. */
  readonly fromProcess: SchedulerSource | SchedulerModule<T, never>;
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

/**
 * The script of a scheduler thread: the URL or absolute path of a file that calls `exposeScheduler`, or a function
 * without parameters that creates the worker. `WorkerOf` gives it the types of its tasks and of its data.
 */
export type SchedulerSource<T = unknown, D = never> = (URL | string | WorkerFactory) & {
  /**
   * Exists only as a type.
   *
   * @hidden
   */
  readonly '~scheduler'?: (data: D) => T;
};

/** A scheduler as `exposeScheduler` returns it. It carries the types of its tasks and of its data. */
export interface SchedulerModule<T, D = unknown> {
  readonly tasks: TaskFactory<T, D>;
  /** See `PoolOptions.serializer`. */
  readonly serializer?: Serializer | undefined;
}

/**
 * Creates the tasks of a scheduler (task source) that runs in a dedicated thread or process. `data` is the value
 * passed to `fromThread` or `fromProcess`. `signal` is aborted when the run needs no more tasks. What the
 * scheduler throws after that counts as its end, not as a failure.
 *
 * Its result is not awaited: to await something first, write an async generator.
 */
export type TaskFactory<T, D = unknown> = (
  data: D,
  signal: AbortSignal,
) => Iterable<T> | AsyncIterable<T> | Observable<T> | InteropObservable<T>;

/**
 * Creates one `Worker`, in the form that bundlers recognize: `() => new Worker(new URL(…), { type: 'module' })`. Its
 * result is not awaited.
 */
export type WorkerFactory = () => {
  /** Sends a message to the worker. */
  postMessage(data: unknown): void;
};

/** The part of a web `ReadableStream` that is used: its method `getReader`. */
export interface ReadableStreamLike<T> {
  getReader(): {
    read(): Promise<{ done: boolean; value?: T | undefined }>;
    cancel(reason?: unknown): Promise<void>;
    releaseLock(): void;
    readonly closed?: Promise<unknown>;
  };
}

/**
 * This type exists only to shorten compiler errors. TypeScript explains a mismatch by the member of a union that shares
 * the most property names with the value, and this one shares all. Without it, a generator of the wrong task type
 * produces ten lines about iterators.
 */
type TasksOfTheWorker<T> = { readonly 'a scheduler of the tasks that the worker takes': never } & {
  readonly [name: PropertyKey]: T;
};

/** An Observable, in a form that leaves the explanation to `TasksOfTheWorker`. On a tie, TypeScript 7 takes the later name. */
type RxjsObservable<T> = Observable<T> & object;
