import { Heap } from '../../base/collections/heap.js';
import type { Task } from '../../base/types/task.js';

/** What a keyed queue knows about a task, from when it is queued until it settles and releases its key. */
export interface Entry {
  readonly task: Task;
  readonly group: KeyGroup;
  /** False once the task has been taken from the queue. */
  isWaiting: boolean;
  /** Whether the task counts against the concurrency limit of its key. */
  holdsKey: boolean;
  /** Whether the task was requeued, and so still has a slot reserved in an unordered result buffer. */
  isReturned: boolean;
  /** Of tasks that could start, the highest rank goes first, then the lowest turn. */
  rank: number;
  turn: number;
  /** Its position in the heap that holds it. */
  queueIndex: number;
}

/** The waiting tasks of one key, and how much of its limits is in use. */
export interface KeyGroup {
  readonly key: unknown;
  /** Most keys have one task, which needs no heap. */
  first: Entry | undefined;
  rest: Heap<Entry> | undefined;
  /** Tasks that hold the key, and how many of them wait in this group. */
  holders: number;
  waitingHolders: number;
  /** Attempts that were dispatched in the current period of the rate. */
  starts: number;
  /** Number of waiting tasks that the limits would let start now. While it is above 0, `first` is offered to workers. */
  ready: number;
  /** Whether tasks are waiting because the rate limit has been reached. */
  isThrottled: boolean;
}

export const byRank = (a: Entry, b: Entry): boolean => (a.rank === b.rank ? a.turn < b.turn : a.rank > b.rank);

/**
 * A requeued task goes first, because it may hold the last slot in the result buffer, without which no other task can
 * start.
 */
export const byArrival = (a: Entry, b: Entry): boolean =>
  a.isReturned === b.isReturned ? a.task.id < b.task.id : a.isReturned;

function setQueueIndex(value: { queueIndex: number }, at: number): void {
  value.queueIndex = at;
}

export const entryHeap = (before: typeof byRank): Heap<Entry> => new Heap<Entry>(before, setQueueIndex);
