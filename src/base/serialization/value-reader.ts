import * as format from './value-format.js';

/** A longer text is made faster by native code. */
const SHORT_TEXT = 12;

/** Longer lists of keys gain nothing by `intern`. */
const FEW_KEYS = 8;

/** Returns the one copy of a text that V8 has as the name of a property. Only that is quick as a key. */
const intern = (key: string): string => Object.keys({ [key]: 0 })[0] as string;

interface Shape {
  readonly keys: readonly string[];
  /** An assignment to one of its keys would reach the prototype, as with `__proto__`. */
  readonly isInherited: boolean;
}

/** Reads what a `ValueWriter` has written. It throws if the bytes are anything else. */
export class ValueReader {
  private at = 0;
  private bytes!: Uint8Array;
  private view!: DataView;
  private buffer: format.NodeBytes | undefined;
  private natives: readonly unknown[] = [];
  private nextNative = 1;
  private readonly shapes: Shape[] = [];
  /** The objects of the value that is being read, by their numbers. */
  private readonly seen: unknown[] = [];
  private seenCount = 0;
  private deferred: [tag: number, container: object][] | undefined;

  constructor(message: format.Packed) {
    this.extend(message);
  }

  /** Number of bytes that were read. */
  get position(): number {
    return this.at;
  }

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  /** Goes on in a message that begins with the one before. */
  extend(message: format.Packed): void {
    const first = Array.isArray(message) ? message[0] : message;
    const bytes = typeof first === 'string' ? (format.NodeBuffer?.from(first, 'latin1') as Uint8Array) : first;
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.buffer = undefined;
    if (Array.isArray(message)) this.natives = message;
  }

  read(): unknown {
    this.seenCount = 0;
    const value = this.member(0);
    if (!this.deferred) return value;
    // The list grows during this loop.
    for (const [tag, container] of this.deferred) this.members(tag, container, 0);
    this.deferred = undefined;
    return value;
  }

  byte(): number {
    return this.bytes[this.skip(1)] as number;
  }

  size(): number {
    const size = this.byte();
    return size < 0xff ? size : this.view.getUint32(this.skip(4), true);
  }

  number(): number {
    if (this.byte() === format.INTEGER) return this.view.getInt32(this.skip(4), true);
    return this.float();
  }

  private float(): number {
    return this.view.getFloat64(this.skip(8), true);
  }

  /** Returns the position before the bytes. */
  private skip(count: number): number {
    const { at } = this;
    this.at = at + count;
    if (this.at > this.bytes.length) throw new RangeError('the message ends too early');
    return at;
  }

  /** Like `value`, but small enough to be inlined. */
  private member(depth: number): unknown {
    return this.bytes[this.at] === format.INTEGER ? this.view.getInt32(this.skip(5) + 1, true) : this.value(depth);
  }

  private value(depth: number): unknown {
    const tag = this.byte();
    switch (tag) {
      case format.INTEGER:
        return this.view.getInt32(this.skip(4), true);
      case format.FLOAT:
        return this.float();
      case format.LATIN1:
        return this.text(1);
      case format.RECORD:
        return depth < format.MAX_DEPTH ? this.record(depth + 1) : this.container(tag, {}, depth);
      case format.ARRAY:
        return this.container(tag, [], depth);
      case format.UNDEFINED:
        return undefined;
      case format.NULL:
        return null;
      case format.FALSE:
        return false;
      case format.TRUE:
        return true;
      default:
        return this.rareValue(tag, depth);
    }
  }

  private rareValue(tag: number, depth: number): unknown {
    switch (tag) {
      case format.UTF16:
        return this.text(2);
      case format.SEEN:
        return this.seen[this.size()];
      case format.BIGINT:
        return BigInt(this.value(depth) as string);
      case format.NATIVE: {
        const native = this.natives[this.nextNative++];
        return typeof native === 'string' ? native : this.note(native);
      }
      case format.DATE:
        return this.note(new Date(this.number()));
      case format.BYTES: {
        const from = this.skip(this.size());
        return this.note(new Uint8Array(this.bytes.subarray(from, this.at)).buffer);
      }
      case format.VIEW:
        return this.bufferView();
      case format.MAP:
        return this.container(tag, new Map(), depth);
      case format.SET:
        return this.container(tag, new Set(), depth);
      case format.ERROR:
        return this.container(tag, this.natives[this.nextNative++] as Error, depth);
      default:
        throw new RangeError(`the message has an unknown tag ${tag}`);
    }
  }

  private note<O>(object: O): O {
    this.seen[this.seenCount++] = object;
    return object;
  }

  private text(width: 1 | 2): string {
    const length = this.size();
    const from = this.skip(width * length);
    const { bytes, at: to } = this;
    if (format.NodeBuffer && length > SHORT_TEXT) {
      this.buffer ??= format.NodeBuffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      return this.buffer.toString(width === 1 ? 'latin1' : 'utf16le', from, to);
    }
    const codes = new Array<number>(length);
    for (let i = 0; i < length; i++)
      codes[i] = width === 1 ? (bytes[from + i] as number) : this.view.getUint16(from + 2 * i, true);
    return String.fromCharCode.apply(null, codes);
  }

  private bufferView(): ArrayBufferView {
    const id = this.seenCount;
    this.note(undefined);
    const name = format.VIEWS[this.byte()];
    const from = this.number();
    const size = this.number();
    const buffer = this.value(0) as ArrayBuffer;
    if (typeof buffer !== 'object') throw new RangeError('the message has a view without a buffer');
    const View = globalThis[name as 'Uint8Array'];
    const view =
      name === 'Buffer' && format.NodeBuffer
        ? format.NodeBuffer.from(buffer, from, size)
        : new View(buffer, from, size / (View.BYTES_PER_ELEMENT ?? 1));
    this.seen[id] = view;
    return view;
  }

  private record(depth: number): object {
    const record = this.note({});
    this.fields(record, depth);
    return record;
  }

  private container(tag: number, container: object, depth: number): object {
    this.note(container);
    if (depth < format.MAX_DEPTH) this.members(tag, container, depth + 1);
    else {
      this.deferred ??= [];
      this.deferred.push([tag, container]);
    }
    return container;
  }

  private members(tag: number, container: object, depth: number): void {
    if (tag === format.RECORD) this.fields(container as Record<string, unknown>, depth);
    else if (tag === format.ARRAY) this.elements(container as unknown[], depth);
    else if (tag === format.ERROR) define(container, 'cause', this.value(depth), false);
    else if (container instanceof Set) for (let left = this.size(); left > 0; left--) container.add(this.value(depth));
    else {
      for (let left = this.size(); left > 0; left -= 2)
        (container as Map<unknown, unknown>).set(this.value(depth), this.value(depth));
    }
  }

  private elements(array: unknown[], depth: number): void {
    const form = this.byte();
    if (form === format.TRUE) return this.list(array, depth);
    if (form === format.FLOAT) return this.numbers(array);
    array.length = this.size();
    this.fields(array as unknown as Record<string, unknown>, depth);
  }

  private numbers(array: unknown[]): void {
    const { view } = this;
    const length = this.size();
    const from = this.skip(8 * length);
    array.length = length;
    for (let at = 0; at < length; at++) {
      const number = view.getFloat64(from + 8 * at, true);
      // V8 computes faster with numbers that it knows to be integers.
      if (Object.is(number | 0, number)) array[at] = number | 0;
      else array[at] = number;
    }
  }

  private list(list: unknown[], depth: number): void {
    for (let left = this.size(); left > 0; left--) list.push(this.value(depth));
  }

  private fields(record: Record<string, unknown>, depth: number): void {
    const id = this.size();
    const { keys, isInherited } = id === 0 ? this.newShape() : (this.shapes[id - 1] as Shape);
    if (isInherited) {
      for (const key of keys) define(record, key, this.value(depth), true);
      return;
    }
    // An assignment is several times as fast if it always sees the same key.
    const { length } = keys;
    if (length > 0) record[keys[0] as string] = this.member(depth);
    if (length > 1) record[keys[1] as string] = this.member(depth);
    if (length > 2) record[keys[2] as string] = this.member(depth);
    for (let at = 3; at < length; at++) record[keys[at] as string] = this.member(depth);
  }

  private newShape(): Shape {
    const keys: string[] = [];
    this.list(keys, 0);
    const shape = {
      keys: keys.length <= FEW_KEYS ? keys.map(intern) : keys,
      isInherited: keys.some((key) => key in Object.prototype),
    };
    this.shapes.push(shape);
    return shape;
  }
}

function define(object: object, key: string, value: unknown, enumerable: boolean): void {
  Object.defineProperty(object, key, { value, enumerable, writable: true, configurable: true });
}
