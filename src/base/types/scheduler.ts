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

/** A scheduler made by `fromDemand`. */
export interface DemandScheduler<T> {
  /** Makes the Observable of tasks from an Observable of requested amounts. */
  readonly fromDemand: (demand$: Observable<number>) => Observable<T>;
}

/**
 * No value has this type. TypeScript explains a mismatch by the member of a union that shares the most property names
 * with the value, and this one shares all. Without it, a generator of other tasks takes ten lines about iterators.
 */
type TasksOfTheWorker<T> = 'a scheduler of the tasks that the worker takes' & { readonly [name: PropertyKey]: T };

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
 * Where tasks come from: a stream of tasks, or a function that makes a new stream for every run. `from` is the number of
 * the first task that is wanted: always 0, unless the run goes on with a `journal`. `signal` is aborted when the run stops
 * before the end of the stream; pass it to what the stream waits for.
 *
 * A parameter with a default value, and all after it, get no argument. Only `from` does, in a run that can resume.
 */
export type Scheduler<T> = TaskSource<T> | ((from: number, signal: AbortSignal) => TaskSource<T>);
