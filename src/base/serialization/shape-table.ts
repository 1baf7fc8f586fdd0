/** Objects with more keys are dictionaries, whose keys rarely recur. */
const MAX_KEYS = 64;

/** A node in a trie of key lists. */
interface Shape {
  readonly key: string;
  /** 0 unless an object has had exactly these keys. */
  id: number;
  /** The most recently used child. */
  last: Shape | undefined;
  /** All children, if there is more than one. */
  others: Map<string, Shape> | undefined;
}

const newShape = (key: string): Shape => ({ key, id: 0, last: undefined, others: undefined });

function branch(shape: Shape, key: string): Shape {
  const longer = newShape(key);
  if (shape.last) shape.others = (shape.others ?? new Map([[shape.last.key, shape.last]])).set(key, longer);
  return longer;
}

/** Numbers the lists of keys in one message, so that each is written once. Like the hidden classes of V8, they form a tree. */
export class ShapeTable {
  private root = newShape('');
  /** Number of lists that were written. */
  count = 0;

  /**
   * Returns the one-based id of a known key list. For a new list, it assigns the next id and returns 0, and the caller
   * must write the keys.
   */
  idOf(keys: readonly string[]): number {
    const shape = keys.length > MAX_KEYS ? undefined : this.find(keys);
    if (shape?.id) return shape.id;
    this.count++;
    if (shape) shape.id = this.count;
    return 0;
  }

  /** Clears the table, and continues numbering as if `count` lists had been written. */
  reset(count: number): void {
    if (this.count > count) this.root = newShape('');
    this.count = count;
  }

  private find(keys: readonly string[]): Shape {
    let shape = this.root;
    for (let at = 0; at < keys.length; at++) {
      const key = keys[at] as string;
      if (shape.last?.key !== key) shape.last = shape.others?.get(key) ?? branch(shape, key);
      shape = shape.last;
    }
    return shape;
  }
}
