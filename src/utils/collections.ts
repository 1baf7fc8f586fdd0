// Collections and counting for the hot paths, where `Array.shift`, sorting and linear searches would cost too much.

/** The array of a queue is not compacted while it has fewer unused entries than this. */
const COMPACT_THRESHOLD = 1024;

/** A FIFO queue whose operations take amortized constant time. */
export class ArrayQueue<V> {
  private values: (V | undefined)[] = [];
  private head = 0;
  /** The first free place. A short queue keeps its array when it empties, because most hold one value at a time. */
  private tail = 0;

  get size(): number {
    return this.tail - this.head;
  }

  peek(): V | undefined {
    return this.values[this.head];
  }

  push(value: V): void {
    this.values[this.tail++] = value;
  }

  /** Takes the value that has waited longest. The queue must not be empty. */
  take(): V {
    const taken = this.values[this.head] as V;
    // Release the taken value: it may be large.
    this.values[this.head] = undefined;
    this.moveTo(this.head + 1);
    return taken;
  }

  /** Takes up to `count` values, those that have waited longest first. */
  takeUpTo(count: number): V[] {
    const { values, tail } = this;
    const taken: V[] = [];
    let at = this.head;
    for (; at < tail && taken.length < count; at++) {
      taken.push(values[at] as V);
      values[at] = undefined;
    }
    this.moveTo(at);
    return taken;
  }

  private moveTo(head: number): void {
    const shouldCompact = head > COMPACT_THRESHOLD && head * 2 > this.tail;
    if (shouldCompact) this.values = this.values.slice(head, this.tail);
    this.head = shouldCompact || head === this.tail ? 0 : head;
    this.tail -= head - this.head;
  }
}

/**
 * A binary heap with the first value in the order of `before` on top. Adding, taking and removing take logarithmic
 * time.
 */
export class Heap<V> {
  /** Read-only for callers. It is a field rather than a getter because it is read on a hot path. */
  size = 0;
  private readonly values: V[] = [];
  private readonly before: (a: V, b: V) => boolean;
  private readonly moved: (value: V, at: number) => void;

  /**
   * @param before - must be a total order
   * @param moved - called with the new position of a value, which `removeAt` needs; -1: the value was removed
   */
  constructor(before: (a: V, b: V) => boolean, moved: (value: V, at: number) => void = () => undefined) {
    this.before = before;
    this.moved = moved;
  }

  peek(): V | undefined {
    return this.values[0];
  }

  at(at: number): V | undefined {
    return this.values[at];
  }

  push(value: V): void {
    this.up(this.size++, value);
  }

  pop(): V | undefined {
    return this.values.length > 0 ? this.removeAt(0) : undefined;
  }

  removeAt(at: number): V {
    const { values } = this;
    const removed = values[at] as V;
    const last = values.pop() as V;
    this.size--;
    this.moved(removed, -1);
    if (at === values.length) return removed;
    // The last value may belong above the gap if it comes from another branch.
    if (this.before(last, removed)) this.up(at, last);
    else this.down(at, last);
    return removed;
  }

  /** Moves a value to its new position after its rank has changed. */
  reorder(at: number): void {
    if (this.size === 1) return;
    const value = this.values[at] as V;
    this.up(at, value);
    if (this.values[at] === value) this.down(at, value);
  }

  /** Removes all values and returns them in order. */
  clear(): V[] {
    this.size = 0;
    const all = this.values.splice(0).sort((a, b) => (this.before(a, b) ? -1 : 1));
    for (const value of all) this.moved(value, -1);
    return all;
  }

  private up(from: number, value: V): void {
    const { values } = this;
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = values[parent] as V;
      if (!this.before(value, above)) break;
      this.put(at, above);
      at = parent;
    }
    this.put(at, value);
  }

  private down(from: number, value: V): void {
    const { values } = this;
    let at = from;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= values.length) break;
      if (child + 1 < values.length && this.before(values[child + 1] as V, values[child] as V)) child++;
      if (!this.before(values[child] as V, value)) break;
      this.put(at, values[child] as V);
      at = child;
    }
    this.put(at, value);
  }

  private put(at: number, value: V): void {
    this.values[at] = value;
    this.moved(value, at);
  }
}

/** Counts the sorted numbers that are at most `number`, by a binary search. */
export function countUpTo(sorted: readonly number[], number: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as number) <= number) low = middle + 1;
    else high = middle;
  }
  return low;
}
