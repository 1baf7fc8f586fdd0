/** A set of integers. Consecutive numbers are stored as one range, so a long run takes constant memory. */
export class RangeSet {
  /** Maps the first number of each range to the one after its last. The ranges that have grown last come last. */
  private readonly endOf = new Map<number, number>();
  private readonly startOf = new Map<number, number>();

  /**
   * Adds a number, and joins it to the ranges next to it: adding 5 to 3–4 and 6–7 leaves the one range 3–7. Returns the
   * length of that range.
   */
  add(number: number): number {
    const start = this.startOf.get(number) ?? number;
    const end = this.takeRangeFrom(number + 1);
    this.takeRangeFrom(start);
    this.endOf.set(start, end);
    this.startOf.set(end, start);
    return end - start;
  }

  /** If a range starts at `number`, removes it and returns the number after its last. Otherwise, returns `number`. */
  takeRangeFrom(number: number): number {
    const end = this.endOf.get(number);
    if (end === undefined) return number;
    this.endOf.delete(number);
    this.startOf.delete(end);
    return end;
  }

  /** Keeps the `count` ranges that have grown last, and at most as many others. */
  keepLatest(count: number): void {
    // Half of the ranges go at once, because a `Map` is slow to find its first entry after many were deleted.
    if (this.endOf.size <= 2 * count) return;
    for (const oldest of [...this.endOf.keys()].slice(0, count)) this.takeRangeFrom(oldest);
  }
}
