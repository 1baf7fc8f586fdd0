import { Heap } from './heap.js';

interface Entry {
  readonly id: number;
  key: number;
  turn: number;
  /** Position in the heap; -1: the id is not in the order. */
  at: number;
}

/**
 * Ids of feeds or workers in the order of a key that may change. On a tie the lower turn goes first, then the lower id.
 * Adding or moving an id takes logarithmic time.
 */
export class IndexedPriorityQueue {
  /** Includes ids that were deleted and not forgotten, because most of them come back at once. */
  private readonly entries = new Map<number, Entry>();
  private readonly heap = new Heap<Entry>(goesBefore, (entry, at) => {
    entry.at = at;
  });

  get size(): number {
    return this.heap.size;
  }

  /** The first id. */
  get first(): number | undefined {
    return this.heap.peek()?.id;
  }

  /** The key of the first id. */
  get least(): number | undefined {
    return this.heap.peek()?.key;
  }

  has(id: number): boolean {
    const entry = this.entries.get(id);
    return entry !== undefined && entry.at >= 0;
  }

  set(id: number, key: number, turn = 0): void {
    const entry = this.entries.get(id);
    if (!entry) {
      const added = { id, key, turn, at: -1 };
      this.entries.set(id, added);
      this.heap.push(added);
    } else if (entry.at < 0) {
      entry.key = key;
      entry.turn = turn;
      this.heap.push(entry);
    } else if (entry.key !== key || entry.turn !== turn) {
      entry.key = key;
      entry.turn = turn;
      this.heap.reorder(entry.at);
    }
  }

  /** Removes an id from the order for now. */
  delete(id: number): void {
    if (this.heap.size === 0) return;
    const entry = this.entries.get(id);
    if (entry && entry.at >= 0) this.heap.removeAt(entry.at);
  }

  /** Removes an id for good. */
  forget(id: number): void {
    this.delete(id);
    this.entries.delete(id);
  }

  copy(): IndexedPriorityQueue {
    const copy = new IndexedPriorityQueue();
    for (const { id, key, turn, at } of this.entries.values()) {
      copy.set(id, key, turn);
      if (at < 0) copy.delete(id);
    }
    return copy;
  }
}

function goesBefore(a: Entry, b: Entry): boolean {
  if (a.key !== b.key) return a.key < b.key;
  return a.turn === b.turn ? a.id < b.id : a.turn < b.turn;
}
