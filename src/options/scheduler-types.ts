// Schedulers (task sources) as users give them.

import type { InteropObservable, Observable } from 'rxjs';
import type { Serializer } from '../base/serialization/serializer.js';

/**
 * The source of a pool's tasks, not an RxJS scheduler. It is a `TaskSource`, such as an array, a generator,
 * a stream or an Observable. It can also be a function that returns a new source for each run.
 *
 * Such a function receives two arguments. `from` is the index of the first task to produce, which is 0 unless a
 * `journal` resumes the job. `signal` is aborted if the run stops early, so pass it to whatever the source awaits.
 *
 * If your generator function has parameters of its own, pass it as `() => files()`.
 *
 * @remarks
 * A parameter with a default value normally keeps that value, and the parameters after it get no argument either. But
 * in a run that can resume, the first parameter always receives `from`.
 *
 * The function must not return a promise. To await something first, write an async generator.
 *
 * Once `signal` is aborted, an error from the source counts as its end, and not as a failure. That includes an error in
 * a generator's `finally` block, so catch and log it there.
 *
 * A string is not a scheduler. If an object has only a `subscribe` method, wrap it in `new Observable(…)`.
 *
 * See [the guide on schedulers](../../docs/guides/schedulers.md).
 */
export type Scheduler<T> = TaskSource<T> | ((from: number, signal: AbortSignal) => TaskSource<T>);

/**
 * Anything from which a pool can read tasks. That is an iterable, an async iterable such as a Node `Readable`, a web
 * `ReadableStream` or an Observable. It can also be what `fromDemand`, `fromThread` or `fromProcess` returns.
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
 * Tells `fromThread` where its scheduler is. Pass the URL or the absolute path of a file that calls `exposeScheduler`.
 * Or pass a function without parameters that creates the thread. `WorkerOf` adds the types of the tasks and the data.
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
 * The function that you pass to `exposeScheduler`, which produces the tasks. `data` is the value that you gave to
 * `fromThread` or `fromProcess`. `signal` is aborted when the run needs no more tasks. After that, an error from the
 * scheduler counts as its end, and not as a failure.
 *
 * The function must not return a promise. To await something first, write an async generator.
 */
export type TaskFactory<T, D = unknown> = (
  data: D,
  signal: AbortSignal,
) => Iterable<T> | AsyncIterable<T> | Observable<T> | InteropObservable<T>;

/**
 * A function that creates one `Worker`, and must not be async. Write it in the form that bundlers recognise:
 * `() => new Worker(new URL(…), { type: 'module' })`.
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
