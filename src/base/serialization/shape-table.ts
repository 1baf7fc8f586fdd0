/** Objects with more keys are dictionaries, whose keys seldom come again. */
const MAX_KEYS = 64;

/** A list of keys, and the lists that begin with it. */
interface Shape {
  readonly key: string;
  /** 0 unless an object has had exactly these keys. */
  id: number;
  /** The longer list that was needed last. */
  last: Shape | undefined;
  /** All longer lists, if there are several. */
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

  /** Returns the number of these keys, from 1. Returns 0 if they must be written: then they have the next number. */
  idOf(keys: readonly string[]): number {
    const shape = keys.length > MAX_KEYS ? undefined : this.find(keys);
    if (shape?.id) return shape.id;
    this.count++;
    if (shape) shape.id = this.count;
    return 0;
  }

  /** Forgets all lists, and goes on as if `count` were written. */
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
