/**
 * A set that mostly has one member or none. V8 builds a new hash table each time that a `Set` becomes empty, so a
 * member that comes alone is kept beside it. It iterates in the order of `add`.
 */
export class SmallSet<V extends object | number> {
  private oldest: V | undefined;
  private readonly others = new Set<V>();

  get size(): number {
    return this.others.size + (this.oldest === undefined ? 0 : 1);
  }

  get first(): V | undefined {
    return this.oldest ?? this.others.values().next().value;
  }

  has(value: V): boolean {
    return value === this.oldest || this.others.has(value);
  }

  add(value: V): void {
    if (this.size === 0) this.oldest = value;
    else if (value !== this.oldest) this.others.add(value);
  }

  delete(value: V): boolean {
    if (value !== this.oldest) return this.others.size > 0 && this.others.delete(value);
    this.oldest = undefined;
    return true;
  }

  *[Symbol.iterator](): IterableIterator<V> {
    if (this.oldest !== undefined) yield this.oldest;
    yield* this.others;
  }
}
