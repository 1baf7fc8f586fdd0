/** Up to this many objects, a linear search is faster than a set. */
const MAX_LINEAR_SEARCH = 16;

/** Numbers the objects in a value in visiting order, so that repeated references and cycles can be serialized. */
export class SeenObjects {
  count = 0;
  private readonly few: (object | undefined)[] = [];
  /** Most values are trees, for which a set is sufficient and twice as fast as a map. */
  private many: Set<object> | undefined;
  private numbers: Map<object, number> | undefined;

  /** Returns the number of an object that was visited before. Otherwise the object gets the next number. */
  visit(object: object): number | undefined {
    const { few, count } = this;
    if (count < MAX_LINEAR_SEARCH) {
      for (let at = 0; at < count; at++) if (few[at] === object) return at;
      few[count] = object;
    } else if (this.numbers) {
      const number = this.numbers.get(object);
      if (number !== undefined) return number;
      this.numbers.set(object, count);
    } else {
      this.many ??= new Set(few as object[]);
      if (this.many.add(object).size === count) return this.numberAll(this.many).get(object);
    }
    this.count++;
    return undefined;
  }

  clear(): void {
    for (let at = Math.min(this.count, MAX_LINEAR_SEARCH) - 1; at >= 0; at--) this.few[at] = undefined;
    this.count = 0;
    this.many = this.numbers = undefined;
  }

  private numberAll(objects: Set<object>): Map<object, number> {
    const numbers = new Map<object, number>();
    for (const object of objects) numbers.set(object, numbers.size);
    this.numbers = numbers;
    return numbers;
  }
}
