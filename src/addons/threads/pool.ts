import type { Observable } from 'threads/observable';
import { defaultSize } from '#platform';
import { callable, checkAll, need, or, text } from '../../platform/option-rules.js';
import { type PoolEvent, PoolEventType, type PoolOptions, type QueuedTask } from './pool-types.js';
import { ThreadPool } from './thread-pool.js';

/**
 * Runs functions that call a worker of threads.js, a limited number at a time.
 *
 * A worker is lost when it exits, runs out of memory, has an uncaught error or is terminated. Another takes its place,
 * and the tasks that have not begun. A function that has begun is never run again, because it may have had effects.
 * Browsers do not tell when a worker closes itself.
 *
 * @typeParam W - the thread, as `spawn` gives it.
 */
export interface Pool<W> {
  /**
   * Queues a function. It is called with a thread, and keeps that thread until its promise has settled.
   *
   * If the worker is lost, its open and later calls fail with `WorkerLostError`. The function has one second to settle,
   * then its task fails with that error.
   *
   * @param task - calls the thread any number of times.
   * @returns the task. It rejects with what the function throws, with `WorkerLostError`, with `SpawnError` if lost
   * workers cannot be replaced, and with `PoolClosedError` after `terminate(true)`.
   * @throws QueueFullError: `maxQueuedJobs` tasks wait. PoolClosedError: `terminate` was called. If no worker could
   * ever be started, the reason for that.
   */
  queue<R>(task: (thread: W) => PromiseLike<R> | R): QueuedTask<W, R>;
  /**
   * Resolves when no task is left. Rejects as soon as a task fails.
   *
   * @param allowResolvingImmediately - resolve at once if there is no task. Default false: wait until tasks have come and
   * gone, or the pool is terminated.
   */
  // biome-ignore lint/suspicious/noExplicitAny: as in threads.js, so that programs compile unchanged
  completed(allowResolvingImmediately?: boolean): Promise<any>;
  /**
   * Resolves when no task is left, with the errors of the tasks that have failed since this call. Rejects only if no
   * worker could ever be started.
   *
   * @param allowResolvingImmediately - as in `completed`.
   */
  settled(allowResolvingImmediately?: boolean): Promise<Error[]>;
  /**
   * Returns the events from now on, as an Observable of threads.js. It completes after `terminated`, and errors if no
   * worker could ever be started.
   */
  events(): Observable<PoolEvent<W>>;
  /**
   * Takes no new tasks, finishes all that were queued, and ends the workers.
   *
   * @param force - do not wait: all tasks reject with `PoolClosedError`. Default false.
   * @returns a promise that settles when the workers have ended. It rejects if a task has failed meanwhile.
   */
  terminate(force?: boolean): Promise<void>;
}

/** Other names for the types of events, as threads.js has them. */
export declare namespace Pool {
  /** See `PoolEvent`. */
  // biome-ignore lint/suspicious/noExplicitAny: as in threads.js, so that programs compile unchanged
  type Event<W = any> = PoolEvent<W>;
  /** See `PoolEventType`. */
  type EventType = PoolEventType;
}

/** The type of the function `Pool`. */
export interface PoolConstructor {
  /**
   * Makes a pool and starts its workers. They keep the process alive until `terminate` is called.
   *
   * A start that fails is tried again. If no worker has ever been ready and each has failed three times, or has once
   * reached the `timeout` of `spawn`, the pool fails with what was thrown, or else with a `SpawnError`.
   *
   * @param spawnWorker - makes a new thread each time: `() => spawn(new Worker('./worker'))`.
   * @param sizeOrOptions - the number of workers, or options.
   * @throws OptionError: an option is unknown or invalid. What `spawnWorker` throws, if it does so at once for all workers.
   */
  <W>(spawnWorker: () => PromiseLike<W>, sizeOrOptions?: number | PoolOptions): Pool<W>;
  /** The same with `new`. */
  new <W>(spawnWorker: () => PromiseLike<W>, sizeOrOptions?: number | PoolOptions): Pool<W>;
  /** The types of events. */
  readonly EventType: typeof PoolEventType;
}

function createPool<W>(spawnWorker: () => PromiseLike<W>, given?: number | PoolOptions): Pool<W> {
  callable()(spawnWorker, 'spawnWorker');
  const number = (wanted: string, test: (given: number) => boolean) =>
    need<number>(wanted, (value) => typeof value === 'number' && test(value));
  const { size, concurrency, maxQueuedJobs, name } = checkAll(
    typeof given === 'number' ? { size: given } : (given ?? undefined),
    {
      size: or(
        number('a finite number above 0', (value) => value > 0 && Number.isFinite(value)),
        defaultSize(),
      ),
      concurrency: or(
        number('a positive number', (value) => value > 0),
        1,
      ),
      maxQueuedJobs: or(
        number('a number from 0', (value) => value >= 0),
        Number.POSITIVE_INFINITY,
      ),
      name: or(text),
    },
  );
  // threads.js takes fractions, and programs pass `cpus().length / 2`.
  return new ThreadPool(spawnWorker, {
    size: Math.ceil(size),
    concurrency: Math.ceil(concurrency),
    maxQueuedJobs,
    name,
  });
}

/**
 * Makes a pool with the interface of threads.js, with or without `new`.
 *
 * ```marbles
 * Each function keeps one worker
 *
 * queue()   -abcd---------
 * worker 1  -a=====d=====-
 * worker 2  --b==c==------
 * results   -----B-AC----D
 * ```
 *
 * @example
 * {@includeCode ../../../docs/snippets/migration/threads/one-import/main.js}
 */
export const Pool: PoolConstructor = /* @__PURE__ */ Object.assign(createPool, { EventType: PoolEventType }) as never;
