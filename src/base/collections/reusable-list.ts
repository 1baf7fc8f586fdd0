/**
 * A list of objects that is filled and emptied all the time. It keeps its memory, which an array releases when it is
 * emptied. Callers make sure that they add each object only once.
 */
export class ReusableList<V extends object> {
  private readonly values: (V | undefined)[] = [undefined];
  private count = 0;

  get size(): number {
    return this.count;
  }

  /** Returns the object at an index, in the order of `add`. Objects that are added during a loop come last. */
  at(index: number): V {
    return this.values[index] as V;
  }

  add(value: V): void {
    this.values[this.count++] = value;
  }

  clear(): void {
    while (this.count > 0) this.values[--this.count] = undefined;
  }
}
