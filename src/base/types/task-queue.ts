import type { Rate } from './pool-options.js';
import type { Task } from './task.js';

/** `PerKey` with its defaults. */
export interface KeyRules {
  readonly concurrency: number;
  readonly rate: Rate | undefined;
  readonly fair: boolean;
}

/** Describes which queue a stream needs. */
export interface QueueKind {
  readonly ranked: boolean;
  /** Results are emitted in task order, so an overtaken task must keep a place among the buffered results. */
  readonly ordered: boolean;
  /** Set if the tasks have keys. */
  readonly keyRules: KeyRules | undefined;
}

/** When the tasks of one batch were sent, in ms. They share this object, which is updated after sending. */
export interface SendTime {
  at: number;
}

/** The part of the dispatch state that a queue may read. */
export interface QueueContext {
  readonly now: number;
  readonly sendTime: Readonly<SendTime>;
  /** A retry that is being taken only to wait for another worker. */
  readonly deferredRetry: Task | undefined;
}

/**
 * Holds the tasks that wait to be dispatched, in its own order.
 *
 * A task that was dispatched keeps its place among the buffered results until its own result is taken, even if it comes
 * back. Such a `returned` task needs no new place when it is taken again; all other tasks are fresh and need one.
 */
export interface TaskQueue {
  /** Number of waiting tasks. */
  readonly size: number;
  /** Number of waiting tasks that could be taken now, as far as the queue can tell. */
  readonly ready: number;
  /** Number of waiting tasks that already hold a place among the buffered results. */
  readonly returned: number;
  /** Whether its tasks must start as soon as they are sent, which rules out prefetching. */
  readonly startsImmediately?: boolean | undefined;
  /** When `advance` may make more tasks ready; undefined if no task waits for a time. */
  readonly wakeAt?: number | undefined;
  /** Updates `ready` for the current time. */
  advance?(): void;
  /** Returns the task that `take(1, fresh)` would return. */
  peek(fresh: number): Task | undefined;
  push(task: Task): void;
  /** Puts back tasks that had been taken, because they were not started or are due for a retry. */
  putBack(tasks: readonly Task[]): void;
  /**
   * Takes up to `count` tasks that need at most `fresh` new slots in the result buffer. A task suspected of crashing a
   * worker is taken alone.
   */
  take(count: number, fresh: number): Task[];
  /** Holds back the tasks of a key, or with `NO_KEY` those without one, or releases them. */
  setBackoff(key: unknown, isBackingOff: boolean): void;
  /** Whether a task with this key is waiting. */
  awaitsKey?(key: unknown): boolean;
  /** Called when tasks are settled, so that tasks that waited for them can go. */
  settled?(tasks: readonly Task[]): void;
  /** Called for a task that had its outcome without being queued, so that no place is kept for it. */
  skip?(task: Task): void;
  /** Removes a waiting task in constant or logarithmic time. Returns false if it does not wait here. */
  remove(task: Task): boolean;
  /** Removes all tasks and returns them in order. */
  clear(): Task[];
}
