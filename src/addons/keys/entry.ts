import { Heap } from '../../base/collections/heap.js';
import type { Task } from '../../base/contract/task.js';

/** What a routing queue knows about a task, from when it is queued until it has its outcome and gives up its key. */
export interface Entry {
  readonly task: Task;
  readonly line: KeyLine;
  /** Undefined: any worker will do. */
  readonly affinity: unknown;
  /**
   * - `waiting`: in the line of its key.
   * - `following`: another task with its id was handed out.
   * - `answered`: that task has its outcome, which waits for room among the results.
   * - `out`: taken or removed from the queue.
   */
  state: 'waiting' | 'following' | 'answered' | 'out';
  /** It counts against the concurrency of its key. */
  holdsKey: boolean;
  /** It was put back and keeps its place among results that are not ordered. */
  isReturned: boolean;
  /** Of tasks that could start, the highest rank goes first, then the lowest turn. */
  rank: number;
  turn: number;
  /** When it was next, and a later task was preferred for its affinity. */
  passedAt: number | undefined;
  /** Its positions in the heap that holds it, and in the affinity index. */
  place: number;
  indexPlace: number;
}

/** The waiting tasks of one key, and how much of its limits is in use. */
export interface KeyLine {
  readonly key: unknown;
  /** Most keys have one task, which needs no heap. */
  first: Entry | undefined;
  rest: Heap<Entry> | undefined;
  /** Tasks that hold the key, and how many of them wait in this line. */
  holders: number;
  waitingHolders: number;
  /** Attempts that were handed out in the current period of the rate. */
  starts: number;
  /** Number of waiting tasks that the limits would let start now. While it is above 0, `first` is offered to workers. */
  ready: number;
  /** Tasks wait, and the rate is used up. */
  isThrottled: boolean;
}

export const byRank = (a: Entry, b: Entry): boolean => (a.rank === b.rank ? a.turn < b.turn : a.rank > b.rank);

/** A returned task goes first: it may hold the last place among the results, without which no other can start. */
export const byArrival = (a: Entry, b: Entry): boolean =>
  a.isReturned === b.isReturned ? a.task.id < b.task.id : a.isReturned;

export function setPlace(value: { place: number }, at: number): void {
  value.place = at;
}

export const entryHeap = (before: typeof byRank): Heap<Entry> => new Heap<Entry>(before, setPlace);
