/** The array is compacted only after at least this many entries have been dequeued. */
const COMPACT_THRESHOLD = 1024;

/** A FIFO queue whose operations take amortized constant time. */
export class ArrayQueue<V> {
  private values: (V | undefined)[] = [];
  private head = 0;

  get size(): number {
    return this.values.length - this.head;
  }

  peek(): V | undefined {
    return this.values[this.head];
  }

  push(value: V): void {
    this.values.push(value);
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
    const end = Math.min(this.head + count, this.values.length);
    const taken = this.values.slice(this.head, end) as V[];
    if (end < this.values.length) this.values.fill(undefined, this.head, end);
    this.moveTo(end);
    return taken;
  }

  clear(): void {
    this.values = [];
    this.head = 0;
  }

  private moveTo(head: number): void {
    if (head === this.values.length) return this.clear();
    const shouldCompact = head > COMPACT_THRESHOLD && head * 2 > this.values.length;
    if (shouldCompact) this.values = this.values.slice(head);
    this.head = shouldCompact ? 0 : head;
  }
}
