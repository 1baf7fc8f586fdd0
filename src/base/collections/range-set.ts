/**
 * A set of sequence numbers to skip. Consecutive numbers are stored as one range, so a long run takes constant memory.
 */
export class RangeSet {
  /** Maps the first number of each range to the one after its last. `startOf` maps back. */
  private readonly endOf = new Map<number, number>();
  private readonly startOf = new Map<number, number>();

  /** Number of ranges. */
  get size(): number {
    return this.endOf.size;
  }

  add(number: number): void {
    const start = this.startOf.get(number) ?? number;
    const end = this.endOf.get(number + 1) ?? number + 1;
    this.startOf.delete(number);
    this.endOf.delete(number + 1);
    this.endOf.set(start, end);
    this.startOf.set(end, start);
  }

  /** Returns the first number from `number` on that is not in the set, and forgets those that it skips. */
  takeRangeFrom(number: number): number {
    const end = this.endOf.get(number);
    if (end === undefined) return number;
    this.endOf.delete(number);
    this.startOf.delete(end);
    return end;
  }
}
