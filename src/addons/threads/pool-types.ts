/** The types of events. Also available as `Pool.EventType`. */
export const PoolEventType = {
  initialized: 'initialized',
  taskCanceled: 'taskCanceled',
  taskCompleted: 'taskCompleted',
  taskFailed: 'taskFailed',
  taskQueued: 'taskQueued',
  taskQueueDrained: 'taskQueueDrained',
  taskStart: 'taskStart',
  terminated: 'terminated',
} as const;

/** The type of an event. */
export type PoolEventType = keyof typeof PoolEventType;

/**
 * What `Pool.events` emits. `taskID` counts from 1. `workerID` is from 1 to `size`: a new worker takes the number of
 * the lost one. It is 0 if a task has failed because no worker could be started. `taskQueueDrained` is emitted whenever
 * a task finishes and the queue is empty.
 *
 * @typeParam W - the thread, as `spawn` returns it.
 */
export type PoolEvent<W> =
  | { type: 'initialized'; size: number }
  | { type: 'taskQueued'; taskID: number }
  | { type: 'taskStart'; taskID: number; workerID: number }
  // biome-ignore lint/suspicious/noExplicitAny: as in threads.js, so that programs compile unchanged
  | { type: 'taskCompleted'; returnValue: any; taskID: number; workerID: number }
  | { type: 'taskFailed'; error: Error; taskID: number; workerID: number }
  | { type: 'taskCanceled'; taskID: number }
  | { type: 'taskQueueDrained' }
  // biome-ignore lint/suspicious/noExplicitAny: as above
  | { type: 'terminated'; remainingQueue: QueuedTask<W, any>[] };

/** Options of `Pool`. */
export interface PoolOptions {
  /** Number of workers, above 0. A fraction is rounded up. Default: the number of available cores. */
  size?: number | undefined;
  /** Number of concurrent tasks per worker, a positive number or `Infinity`. Default 1. */
  concurrency?: number | undefined;
  /** Number of tasks that may wait beyond `size × concurrency` before `queue` throws. Default `Infinity`. */
  maxQueuedJobs?: number | undefined;
  /** Names the pool in the message of a `WorkerLostError`. Default: none. */
  name?: string | undefined;
}

/**
 * What `Pool.queue` returns. Await it for the result.
 *
 * @typeParam W - the thread, as `spawn` returns it.
 * @typeParam R - result.
 */
export interface QueuedTask<W, R> {
  /** Its `taskID` in events. */
  id: number;
  /** The function that was queued. */
  run: (thread: W) => PromiseLike<R> | R;
  /**
   * Removes the task from the queue. It then rejects with an `AbortError`, which `completed` and `settled` do not
   * count. Does nothing once the task is among the `size × concurrency` that are assigned to workers.
   */
  cancel(): void;
  /** Works like `Promise.then`. A failed task causes no unhandled rejection unless this was called. */
  then: Promise<R>['then'];
}
