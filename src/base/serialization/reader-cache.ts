/** Creates an object from the values in `stack`, starting at index `from`. */
export type MakeRecord = (stack: readonly unknown[], from: number) => object;

/** Generates the code for objects with these keys. Returns undefined if it cannot. */
export type CompileRecord = (keys: readonly string[]) => MakeRecord | undefined;

/** Number of objects with the same keys after which generating code for them pays off. */
const HOT = 100;
const MAX_SHAPES = 512;
/** If the keys are longer than this in total, the object is probably a dictionary whose keys will not recur. */
const MAX_KEYS_LENGTH = 2048;
/** Longer lists of keys gain nothing by `intern`. */
const FEW_KEYS = 8;

/** Returns V8's internalized copy of a string, which is faster to use as a property key. */
const intern = (key: string): string => Object.keys({ [key]: 0 })[0] as string;

const isInherited = (key: string): boolean => key in Object.prototype;

/** The keys that objects have in common. */
export class Shape {
  readonly keys: readonly string[];
  make: MakeRecord;
  /** An assignment to one of its keys would reach the prototype, as with `__proto__`. */
  isInherited: boolean;

  constructor(keys: readonly string[], compile?: CompileRecord) {
    this.keys = keys.length <= FEW_KEYS ? keys.map(intern) : keys;
    this.isInherited = this.keys.some(isInherited);
    let created = 0;
    this.make = (stack, from) => {
      if (++created === HOT) this.make = compile?.(keys) ?? this.make;
      return this.fill({}, stack, from);
    };
  }

  /** Like `make`, but fills an existing object. */
  fill(object: object, stack: readonly unknown[], from: number): object {
    const { keys } = this;
    const { length } = keys;
    const record = object as Record<string, unknown>;
    if (this.isInherited) {
      for (let at = 0; at < length; at++) define(record, keys[at] as string, stack[from + at], true);
      return record;
    }
    // An assignment is several times as fast if it always sees the same key.
    if (length > 0) record[keys[0] as string] = stack[from];
    if (length > 1) record[keys[1] as string] = stack[from + 1];
    if (length > 2) record[keys[2] as string] = stack[from + 2];
    for (let at = 3; at < length; at++) record[keys[at] as string] = stack[from + at];
    return record;
  }
}

/** A bounded cache that the deserializers of a pool or a worker share across messages. It affects only speed. */
export class ReaderCache {
  private readonly shapes = new Map<string, Shape>();
  private last: Shape | undefined;
  private readonly compile: CompileRecord | undefined;

  constructor(compile?: CompileRecord) {
    this.compile = compile;
  }

  /** Returns the shape of the `count` keys in `stack`. Single calls ask for the same one in every message. */
  shapeOf(stack: readonly unknown[], from: number, count: number): Shape {
    let shape = this.last?.keys.length === count ? this.last : undefined;
    for (let at = 0; shape && at < count; at++) if (shape.keys[at] !== stack[from + at]) shape = undefined;
    shape ??= this.lookUp(stack.slice(from, from + count) as string[]);
    // A setter may have been added to the prototype since the shape was cached.
    shape.isInherited ||= shape.keys.some(isInherited);
    return shape;
  }

  private lookUp(keys: readonly string[]): Shape {
    const { shapes } = this;
    const name = JSON.stringify(keys);
    this.last = shapes.get(name);
    if (this.last) return this.last;
    const shape = new Shape(keys, this.compile);
    if (shapes.size === MAX_SHAPES) shapes.clear();
    if (name.length <= MAX_KEYS_LENGTH) shapes.set(name, shape);
    return shape;
  }
}

export function define(object: object, key: string, value: unknown, enumerable: boolean): void {
  Object.defineProperty(object, key, { value, enumerable, writable: true, configurable: true });
}
