import type { Rerun } from '../../../src/base/contract/pool-options.js';
import type { Marks } from '../../../src/base/contract/task.js';
import type { KeyRules } from '../../../src/base/contract/task-queue.js';

/** What one task does. It is the same on every path through a world. */
export interface TaskScript {
  /** Unique in its world. */
  readonly name: string;
  /** Tasks that the successful attempt enqueues. */
  readonly children: readonly TaskScript[];
  /** Number of first attempts that fail. */
  readonly failures: number;
  /** Number of first attempts that do not end until they are told to. */
  readonly hangs: number;
  /** Number of first runs that end in a `RetryAfterError`. They are no attempts. */
  readonly rests?: number;
  /** The task ignores the request to give up. */
  readonly deaf: boolean;
  /** Number of attempts that the retry rule allows. */
  readonly allowed: number;
  /** Number of results that the task sends one by one; undefined: it has one result, which comes with its answer. */
  readonly results: number | undefined;
  /** Its key and priority, if its feed has `keyRules`. */
  readonly marks?: Partial<Marks>;
}

/** One stream of tasks. */
export interface FeedScript {
  readonly tasks: readonly TaskScript[];
  /** Maximum number of unsettled tasks that the source may be asked for. */
  readonly maxUnsettled: number;
  readonly resultCapacity: number;
  readonly maxAttempts: number;
  /** Whether attempts have a time limit. */
  readonly limit: 'none' | 'limited';
  /** Whether the next attempt follows at once or after a delay. */
  readonly retry: 'at once' | 'later';
  /** If set, the last failure of a task is in doubt for any time, and then ends in this way. */
  readonly doubt?: 'failed' | 'cancelled';
  /** Results are delivered in the order of their tasks. */
  readonly ordered: boolean;
  /** Undefined: each task has at most one result. */
  readonly rerun: Rerun | undefined;
  /** Whether the consumer takes results as they are delivered, or at any later time. `at once`: without a new plan, if there is room. */
  readonly consumer: 'prompt' | 'at once' | 'slow';
  /** The consumer is told of each failed task, at any later time. */
  readonly hearsOfFailures?: boolean;
  readonly mayDrain: boolean;
  readonly mayCancel: boolean;
  /** The consumer cancels the stream while it receives the result with this number. */
  readonly cancelsAfter: number;
  /** Number of tasks that may be cancelled one by one. */
  readonly taskCancels: number;
  readonly keyRules?: KeyRules;
}

/** A small world: its workers and feeds, and what may go wrong. */
export interface WorldScript {
  /** Maximum number of workers, and the number at the start. */
  readonly workers: number;
  readonly atFirst: number;
  readonly concurrency: number;
  readonly batch: 'auto' | number;
  /** A stream that is alone gets long batches. */
  readonly allowsLongBatches?: boolean;
  readonly feeds: readonly FeedScript[];
  /** There is one feed and the pool ends with it; otherwise the pool may be closed at any time. */
  readonly mission: boolean;
  /** Workers boot while tasks arrive; otherwise all are ready when the first task does. */
  readonly coldStart: boolean;
  /** How many workers may be lost. */
  readonly losses: number;
  /** How often an attempt that would have ended may run out of time. */
  readonly timeouts: number;
  /** How many workers may be ended by force although they might still have given up their tasks. */
  readonly forced: number;
  /** How often a worker may reach its recycling limit. */
  readonly recycles: number;
  /** How often a worker may reach its idle timeout. */
  readonly leaves: number;
  /** How often the pool may be paused. Every pause ends at some time. */
  readonly pauses: number;
  /** How fast attempts may be handed out, and how often half of that interval may pass while other moves are due. */
  readonly rate: { readonly limit: number; readonly perMs: number } | undefined;
  readonly moments: number;
  /** How often the rate may change, and how often an outage may cancel the queued tasks of a feed. */
  readonly newRates: number;
  readonly outages: number;
  /** Whether the lease block tells what a lost worker was running. */
  readonly running: 'known' | 'unknown';
  /** Whether everything that a lost worker has sent arrives, as link.ts promises, or its last frames may be lost. */
  readonly lastWords: 'arrive' | 'may be lost';
  /** How many answers may arrive twice. */
  readonly echoes: number;
  /** Milliseconds that a task takes. */
  readonly taskMs: number;
  /** Milliseconds that it takes to send a batch. */
  readonly sendMs: number;
  /** How often a gate may hold all tasks back. It is removed at some time. */
  readonly gates: number;
}

export const task = (name: string, more: Partial<TaskScript> = {}): TaskScript => ({
  name,
  children: [],
  failures: 0,
  hangs: 0,
  deaf: false,
  allowed: 1,
  results: undefined,
  ...more,
});

export const feed = (tasks: readonly TaskScript[], more: Partial<FeedScript> = {}): FeedScript => ({
  tasks,
  maxUnsettled: 4,
  resultCapacity: 1000,
  maxAttempts: 3,
  limit: 'none',
  retry: 'later',
  ordered: false,
  rerun: undefined,
  consumer: 'prompt',
  mayDrain: false,
  mayCancel: false,
  cancelsAfter: Number.POSITIVE_INFINITY,
  taskCancels: 0,
  ...more,
});

export const world = (feeds: readonly FeedScript[], more: Partial<WorldScript> = {}): WorldScript => ({
  workers: 2,
  atFirst: more.workers ?? 2,
  concurrency: 1,
  batch: 1,
  feeds,
  mission: true,
  coldStart: false,
  losses: 0,
  timeouts: 0,
  forced: 0,
  recycles: 0,
  leaves: 0,
  pauses: 0,
  rate: undefined,
  moments: 0,
  newRates: 0,
  outages: 0,
  running: 'known',
  lastWords: 'arrive',
  echoes: 0,
  taskMs: 10,
  sendMs: 0,
  gates: 0,
  ...more,
});
