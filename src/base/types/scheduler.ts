import type { InteropObservable, Observable } from 'rxjs';
import type { ThreadScheduler } from './thread-scheduler.js';

/** The part of a web `ReadableStream` that is used: its method `getReader`. */
export interface ReadableStreamLike<T> {
  getReader(): {
    read(): Promise<{ done: boolean; value?: T | undefined }>;
    cancel(reason?: unknown): Promise<void>;
    releaseLock(): void;
    readonly closed?: Promise<unknown>;
  };
}

/** A scheduler (task source) created by `fromDemand`. */
export interface DemandScheduler<T> {
  /** Creates the Observable of tasks from an Observable that emits how many tasks the pool requests. */
  readonly fromDemand: (demand$: Observable<number>) => Observable<T>;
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

/**
 * One stream of tasks: an iterable, an async iterable such as a Node `Readable`, a web `ReadableStream`, an Observable, or
 * what `fromDemand` or `fromThread` returned.
 *
 * @opaque
 */
export type TaskSource<T> =
  | ThreadScheduler<T>
  | DemandScheduler<T>
  | InteropObservable<T>
  | RxjsObservable<T>
  | ReadableStreamLike<T>
  | AsyncIterable<T>
  | Iterable<T>
  | T[]
  | TasksOfTheWorker<NoInfer<T>>;

/**
 * The source of a pool's tasks, unrelated to RxJS schedulers. It is a `TaskSource`, or a function that returns a new
 * one for each run. `from` is the index of the first task to produce, which is 0 unless the run resumes from a
 * `journal`. `signal` is aborted if the run stops before the source has ended; pass it to any I/O that the source
 * awaits.
 *
 * No argument is passed for a parameter with a default value, or for those after it. The exception is `from`, which is
 * always passed in a run that can resume.
 */
export type Scheduler<T> = TaskSource<T> | ((from: number, signal: AbortSignal) => TaskSource<T>);
