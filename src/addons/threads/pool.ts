import type { Observable } from 'threads/observable';
import { defaultSize } from '#platform';
import { callable, checkAll, need, or, text } from '../../platform/option-rules.js';
import { type PoolEvent, PoolEventType, type PoolOptions, type QueuedTask } from './pool-types.js';
import { ThreadPool } from './thread-pool.js';

/**
 * A pool that runs functions which call threads.js workers, with limited concurrency.
 *
 * A worker is lost when it exits, runs out of memory, has an uncaught error or is terminated. It is replaced, and tasks
 * that have not started are unaffected. A function that has started is never retried, because it may have had side
 * effects. Browsers do not report when a worker closes itself.
 *
 * @typeParam W - the thread, as `spawn` returns it.
 */
export interface Pool<W> {
  /**
   * Queues a function. It is called with a thread, and keeps that thread until its promise has settled.
   *
   * If the worker is lost, its pending and later calls fail with `WorkerLostError`. The function has one second to
   * settle, then its task fails with that error.
   *
   * @param task - calls the thread any number of times.
   * @returns the task. It rejects with what the function throws, with `WorkerLostError`, with `SpawnError` if lost
   *   workers cannot be replaced, and with `PoolClosedError` after `terminate(true)`.
   * @throws QueueFullError: `maxQueuedJobs` tasks are already queued. PoolClosedError: `terminate` was called. If no
   *   worker could ever be started, the reason for that.
   */
  queue<R>(task: (thread: W) => PromiseLike<R> | R): QueuedTask<W, R>;
  /**
   * Resolves when no task is left. Rejects as soon as a task fails.
   *
   * @param allowResolvingImmediately - resolve immediately if there is no task. Default false: wait until tasks have
   *   been queued and have finished, or the pool is terminated.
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
   * Returns a threads.js Observable of future events. It completes after `terminated`, and errors if no worker could
   * ever be started.
   */
  events(): Observable<PoolEvent<W>>;
  /**
   * Stops accepting tasks, finishes the queued ones, and terminates the workers.
   *
   * @param force - do not wait: all tasks reject with `PoolClosedError`. Default false.
   * @returns a promise that settles when the workers have ended. It rejects if a task has failed meanwhile.
   */
  terminate(force?: boolean): Promise<void>;
}

/** Aliases of the event types, for compatibility with threads.js. */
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
   * Creates a pool and starts its workers. They keep the process alive until `terminate` is called.
   *
   * Failed starts are retried. If no worker has ever been ready and each has failed three times, or has once reached
   * the `timeout` of `spawn`, the pool fails with what was thrown, or else with a `SpawnError`.
   *
   * @param spawnWorker - creates a new thread each time: `() => spawn(new Worker('./worker'))`.
   * @param sizeOrOptions - the number of workers, or options.
   * @throws OptionError: an option is unknown or invalid. What `spawnWorker` throws, if it does so synchronously for
   *   all workers.
   */
  <W>(spawnWorker: () => PromiseLike<W>, sizeOrOptions?: number | PoolOptions): Pool<W>;
  /** Creates a pool, exactly like a call without `new`. */
  new <W>(spawnWorker: () => PromiseLike<W>, sizeOrOptions?: number | PoolOptions): Pool<W>;
  /** The types of events. */
  readonly EventType: typeof PoolEventType;
}

function createPool<W>(spawnWorker: () => PromiseLike<W>, value?: number | PoolOptions): Pool<W> {
  callable()(spawnWorker, 'spawnWorker');
  const number = (expected: string, test: (value: number) => boolean) =>
    need<number>(expected, (value) => typeof value === 'number' && test(value));
  const { size, concurrency, maxQueuedJobs, name } = checkAll(
    typeof value === 'number' ? { size: value } : (value ?? undefined),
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
        number('a non-negative number', (value) => value >= 0),
        Number.POSITIVE_INFINITY,
      ),
      name: or(text),
    },
  );
  // threads.js accepts fractions, and programs pass `cpus().length / 2`.
  return new ThreadPool(spawnWorker, {
    size: Math.ceil(size),
    concurrency: Math.ceil(concurrency),
    maxQueuedJobs,
    name,
  });
}

/**
 * Creates a pool that is compatible with the threads.js `Pool`. It can be called with or without `new`.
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
