// Deserializes values from the binary format of `value-format.ts`.
//
// It mirrors `value-writer.ts`, which defines _native_, _record_ and _shape_. Objects and shapes are numbered in the
// order in which they begin, as they are in the writer, so that later bytes can refer to them. Throughout the file,
// `top` is the first free index of the reader's stack.

import { defineProperty } from '../../errors.js';
import { countSharedOnce, WORD } from './byte-size.js';
import { nativeBytes } from './estimate-bytes.js';
import { objectTagOf } from './object-graph.js';
import * as format from './value-format.js';
import { addGarbageFor } from './young-garbage.js';

/** Creates an object from the values in `stack`, starting at index `from`. */
export type MakeRecord = (stack: readonly unknown[], from: number) => object;

/** Generates the code for objects with these keys. Returns undefined if it cannot. */
export type CompileRecord = (keys: readonly string[]) => MakeRecord | undefined;

/** Up to this length, V8 copies a substring. A longer slice would keep the whole parent string alive. */
const MAX_COPIED_SLICE = 12;
const WINDOW_LENGTH = 512;

/** Indexed by type tag. */
const CONSTANTS = [undefined, null, false, true];
const ENDS_EARLY = 'the message is truncated';
const MAX_ARRAY_LENGTH = 2 ** 32 - 1;

/** All readers decode string messages into this memory, so each must be read to its end before the next is opened. */
let scratch: ReturnType<typeof createScratch> | undefined;

/**
 * Deserializes the output of a `ValueWriter`, and throws if the bytes are malformed. Whatever they are, it allocates
 * memory only in proportion to their number.
 *
 * The members of an object are read onto a stack, and the object is then created in one step. It is created earlier
 * only if a cycle refers to it.
 */
export class ValueReader {
  private at = 0;
  private end = 0;
  private bytes!: Uint8Array;
  private view!: DataView;
  private buffer: format.NodeBytes | undefined;
  /** A range of the bytes, decoded as a string. Slicing it is cheaper than a native call for each short string. */
  private window = '';
  private windowFrom = 0;
  /** The whole message, if it has natives. They start at index 1, after the bytes. */
  private natives: readonly unknown[] = [];
  private nextNative = 1;
  /** What `bytesRead` counts beyond the bytes of the message. */
  private extraBytes = 0;
  private readonly shapes: Shape[] = [];
  private texts: string[] | undefined;
  private readonly cache: ReaderCache | undefined;
  private readonly stack: unknown[] = [undefined];
  /**
   * The objects of the current value, by index. An object that has not been created yet is represented by its type tag.
   */
  private readonly seen: unknown[] = [undefined];
  private seenCount = 0;
  private deferred: [tag: number, container: object][] | undefined;

  constructor(message: format.PackedMessage, cache?: ReaderCache) {
    this.cache = cache;
    this.extend(message);
  }

  /** Number of bytes that were read. */
  get position(): number {
    return this.at;
  }

  /** The serialized size of the values read so far, including their natives and the keys of wide rows. */
  get bytesRead(): number {
    return this.at + this.extraBytes;
  }

  get isAtEnd(): boolean {
    return this.at >= this.end;
  }

  /** Continues reading in a longer message, of which the previous one is a prefix. */
  extend(message: format.PackedMessage): void {
    const content = Array.isArray(message) ? message[0] : message;
    if (Array.isArray(message)) this.natives = message;
    this.end = content.length;
    if (typeof content !== 'string') {
      this.bytes = content;
      this.view = new DataView(content.buffer, content.byteOffset, content.length);
      this.buffer = undefined;
      return;
    }
    // A short message comes as a string with one character per byte. Turn it back into bytes, and keep it as `window`.
    scratch ??= createScratch();
    this.bytes = scratch.bytes;
    this.view = scratch.view;
    this.buffer = scratch.buffer;
    this.window = content;
    this.windowFrom = 0;
    this.buffer.write(content, 0, 'latin1');
  }

  /** Reads the next value of the message. */
  read(): unknown {
    // A shortcut: an integer needs none of the bookkeeping for objects.
    if (this.bytes[this.at] === format.INTEGER) return this.number();
    this.seenCount = 0;
    const value = this.value(0);
    // The members of containers beyond `MAX_DEPTH` follow the value. The list grows during this loop.
    if (this.deferred) {
      for (const [tag, container] of this.deferred) this.members(tag, container, 0, 0);
    }
    this.deferred = undefined;
    // `values` does not check each read, and the scratch memory is longer than the message, so check for an overrun.
    if (this.at > this.end) throw new RangeError(ENDS_EARLY);
    return value;
  }

  byte(): number {
    return this.bytes[this.skip(1)] as number;
  }

  size(): number {
    const size = this.byte();
    return size < format.LONG_SIZE ? size : this.view.getUint32(this.skip(4), true);
  }

  /** Reads the number of values that follow. Each of them takes at least one byte. */
  count(): number {
    const count = this.size();
    if (count > this.end - this.at) throw new RangeError(ENDS_EARLY);
    return count;
  }

  number(): number {
    if (this.byte() === format.INTEGER) return this.view.getInt32(this.skip(4), true);
    return this.view.getFloat64(this.skip(8), true);
  }

  /** Returns the position before the bytes. */
  private skip(count: number): number {
    const { at } = this;
    this.at = at + count;
    if (this.at > this.end) throw new RangeError(ENDS_EARLY);
    return at;
  }

  /** Reads one value. The stack is free from `top` on. */
  private value(top: number): unknown {
    this.values(top, 1, 0);
    return this.stack[top];
  }

  /** Reads values onto the stack. All common cases are in this one function, so that V8 has little to compile. */
  private values(from: number, count: number, depth: number): void {
    const { bytes, view, stack, seen } = this;
    for (let top = from; top < from + count; top++) {
      const { at } = this;
      const tag = bytes[at];
      let value: unknown;
      this.at = at + 1;
      if (tag === format.INTEGER) {
        value = view.getInt32(at + 1, true);
        this.at = at + 5;
      } else if (tag === format.RECORD && depth < format.MAX_DEPTH) {
        const shape = this.shape(top);
        const id = this.seenCount++;
        seen[id] = tag;
        this.values(top, shape.keys.length, depth + 1);
        // If the tag is no longer in `seen`, a member refers back to this object, and `repeated` has created it.
        value = typeof seen[id] === 'number' ? shape.make(stack, top) : shape.fill(seen[id] as object, stack, top);
        seen[id] = value;
      } else if (tag === format.SAME_TEXT) value = (this.texts as string[])[this.byte()];
      else if (tag === format.LATIN1) value = this.string(1);
      else if (tag === format.ARRAY && bytes[at + 1] === format.DENSE_ARRAY && depth < format.MAX_DEPTH) {
        // Cycles are handled as for a record.
        this.at = at + 2;
        const length = this.count();
        const id = this.seenCount++;
        seen[id] = tag;
        this.values(top, length, depth + 1);
        value = typeof seen[id] === 'number' ? stack.slice(top, top + length) : this.append(seen[id], top, length);
        seen[id] = value;
      } else if (tag === format.FLOAT) {
        value = view.getFloat64(at + 1, true);
        this.at = at + 9;
      } else if ((tag as number) <= format.TRUE) value = CONSTANTS[tag as number];
      else value = this.rareValue(tag, top, depth);
      stack[top] = value;
    }
  }

  /**
   * Reads a reference to an earlier object. In a cycle, that object is still being read, so it is created empty now.
   */
  private repeated(): unknown {
    const { seen } = this;
    const id = this.size();
    if (typeof seen[id] === 'number') seen[id] = seen[id] === format.RECORD ? {} : [];
    return seen[id];
  }

  private rareValue(tag: number | undefined, top: number, depth: number): unknown {
    switch (tag) {
      case format.SEEN:
        return this.repeated();
      case format.UTF16:
        return this.string(2);
      case format.BIGINT:
        return BigInt(asString(this.value(top)));
      case format.NATIVE: {
        const native = this.native();
        // The writer numbers only objects, so a long string must not take a number.
        return typeof native === 'string' ? native : this.remember(native);
      }
      case format.DATE:
        return this.remember(new Date(this.number()));
      case format.BYTES: {
        const from = this.skip(this.size());
        return this.remember(new Uint8Array(this.bytes.subarray(from, this.at)).buffer);
      }
      case format.VIEW:
        return this.bufferView(top);
      case format.RECORD:
        return this.container(tag, {}, top, depth);
      case format.ARRAY:
        return this.container(tag, [], top, depth);
      case format.MAP:
        return this.container(tag, new Map(), top, depth);
      case format.SET:
        return this.container(tag, new Set(), top, depth);
      case format.ERROR:
        return this.container(tag, this.native() as Error, top, depth);
      default:
        throw new RangeError(tag === undefined ? ENDS_EARLY : `the message has an unknown tag ${tag}`);
    }
  }

  /** Takes the next native, and adds its size to `bytesRead`. */
  private native(): unknown {
    const native = this.natives[this.nextNative++];
    // Mark shared memory as known, so that it does not count as new if this thread sends it back.
    if (native) countSharedOnce(native);
    if (native instanceof ArrayBuffer) addGarbageFor(native);
    // A number after the last native is the size of the shared memory that was new to the sender.
    const sharedBytes = this.natives[this.nextNative];
    this.extraBytes += nativeBytes(native) + (typeof sharedBytes === 'number' ? sharedBytes : 0);
    return native;
  }

  private remember<O>(object: O): O {
    this.seen[this.seenCount++] = object;
    return object;
  }

  private string(width: 1 | 2): string {
    const text = this.text(width);
    if (!format.isCacheable(text, this.at)) return text;
    this.texts ??= new Array(format.TEXT_ENTRIES);
    this.texts[format.entryOf(text)] = text;
    return text;
  }

  /**
   * Decodes a string with `width` bytes per character. To save a native call for each short one-byte string, a longer
   * stretch, the `window`, is decoded once, and they are cut from that. A longer slice would keep the window alive.
   */
  private text(width: 1 | 2): string {
    const length = this.size();
    const from = this.skip(width * length);
    const { bytes, at: to } = this;
    this.buffer ??= format.NodeBuffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    if (width === 2 || length > MAX_COPIED_SLICE) {
      return this.buffer.toString(width === 1 ? 'latin1' : 'utf16le', from, to);
    }
    if (to > this.windowFrom + this.window.length) {
      this.window = this.buffer.toString('latin1', from, from + WINDOW_LENGTH);
      this.windowFrom = from;
    }
    return this.window.slice(from - this.windowFrom, to - this.windowFrom);
  }

  private bufferView(top: number): ArrayBufferView {
    // The writer numbers a view before its buffer, so reserve the number until the view can be created.
    const id = this.seenCount;
    this.remember(undefined);
    const name = format.VIEWS[this.byte()];
    const from = this.number();
    const size = this.number();
    const buffer = this.value(top) as ArrayBuffer;
    if (!objectTagOf(buffer).endsWith('ArrayBuffer')) throw new RangeError('the message has a view without a buffer');
    const View = globalThis[name as 'Uint8Array'];
    const view =
      name === 'Buffer'
        ? format.NodeBuffer.from(buffer, from, size)
        : new View(buffer, from, size / (View.BYTES_PER_ELEMENT ?? 1));
    this.seen[id] = view;
    return view;
  }

  /** Fills an empty container. From `MAX_DEPTH` on, its members come after the value, where `read` picks them up. */
  private container(tag: number, container: object, top: number, depth: number): object {
    this.remember(container);
    if (depth < format.MAX_DEPTH) this.members(tag, container, top, depth + 1);
    else {
      this.deferred ??= [];
      this.deferred.push([tag, container]);
    }
    return container;
  }

  private members(tag: number, container: object, top: number, depth: number): void {
    const { stack } = this;
    if (tag === format.ARRAY) {
      const form = this.byte();
      if (form === format.NUMBER_ARRAY) {
        this.numbers(container as unknown[]);
        return;
      }
      if (form === format.SPARSE_ARRAY) {
        this.sparse(container as unknown[], top, depth);
        return;
      }
    }
    const shape = tag === format.RECORD ? this.shape(top) : undefined;
    // A record has a member for each key, and an error only its `cause`. In a map, keys and values alternate.
    const count = shape?.keys.length ?? (tag === format.ERROR ? 1 : this.count());
    this.values(top, count, depth);
    if (shape) {
      shape.fill(container, stack, top);
    } else if (tag === format.ARRAY) {
      this.append(container, top, count);
    } else if (tag === format.ERROR) {
      defineProperty(container, 'cause', stack[top]);
    } else if (container instanceof Set) {
      for (let at = top; at < top + count; at++) container.add(stack[at]);
    } else {
      for (let at = top; at < top + count; at += 2) (container as Map<unknown, unknown>).set(stack[at], stack[at + 1]);
    }
  }

  /** Reads an array with holes or named properties. */
  private sparse(array: unknown[], top: number, depth: number): void {
    // V8 would allocate memory for each hole, so a few bytes could demand a huge array. Setting the maximum length
    // first makes it store the array as a dictionary.
    array.length = MAX_ARRAY_LENGTH;
    array.length = this.size();
    const shape = this.shape(top);
    // Only a malformed message lists `length` as a key, which would resize the array.
    if (shape.keys.includes('length')) throw new RangeError('the message has an array with two lengths');
    this.values(top, shape.keys.length, depth);
    shape.fill(array, this.stack, top);
  }

  private append(array: unknown, from: number, count: number): unknown {
    for (let at = from; at < from + count; at++) (array as unknown[]).push(this.stack[at]);
    return array;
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

  private shape(top: number): Shape {
    const id = this.size();
    if (id === format.NEW_SHAPE) return this.newShape(top);
    const shape = this.shapes[id - 1] as Shape;
    // A wide row takes far more memory than the bytes of its values. Unless its shared keys count too, the result
    // buffer holds several times the memory that it should.
    if (shape.keys.length > format.MAX_NARROW_KEYS) this.extraBytes += shape.bytesPerKey * shape.keys.length;
    return shape;
  }

  /** Reads a list of keys, checks that they are strings, and gives it the next number. */
  private newShape(top: number): Shape {
    const count = this.count();
    this.values(top, count, 0);
    for (let at = top; at < top + count; at++) asString(this.stack[at]);
    const cache = count > MAX_FAST_KEYS ? undefined : this.cache;
    const shape = cache?.shapeOf(this.stack, top, count) ?? new Shape(this.stack.slice(top, top + count) as string[]);
    this.shapes.push(shape);
    return shape;
  }
}

/** Number of objects with the same keys after which generating code for them pays off. */
const COMPILE_AFTER = 100;
/** The cache holds this many characters of keys. */
const MAX_CACHED_LENGTH = 2 ** 20;
/** A shape counts as at least this many characters, so at most 512 fit. */
const MIN_SHAPE_LENGTH = 2048;
/** Longer lists of keys gain nothing by `intern`. */
const FEW_KEYS = 8;
/** V8 stores an object with more keys as a hash table, however it was built. */
const MAX_FAST_KEYS = 1020;

/** A bounded cache that the deserializers of a pool or a worker share across messages. It affects only speed. */
export class ReaderCache {
  private readonly shapes = new Map<string, Shape>();
  private cachedLength = 0;
  private last: Shape | undefined;
  private readonly compile: CompileRecord | undefined;

  constructor(compile?: CompileRecord) {
    this.compile = compile;
  }

  /**
   * Returns the shape of the `count` keys in `stack`. It tries the last shape first, because calls that are sent one by
   * one repeat the same keys in every message.
   */
  shapeOf(stack: readonly unknown[], from: number, count: number): Shape {
    let shape = this.last?.keys.length === count ? this.last : undefined;
    for (let at = 0; shape && at < count; at++) {
      if (shape.keys[at] !== stack[from + at]) shape = undefined;
    }
    shape ??= this.lookUp(stack.slice(from, from + count) as string[]);
    // A setter may have been added to the prototype since the shape was cached.
    shape.mayBeInherited ||= shape.keys.some(isInherited);
    return shape;
  }

  /** Finds or creates a shape. A full cache is simply emptied. */
  private lookUp(keys: readonly string[]): Shape {
    const { shapes } = this;
    const name = JSON.stringify(keys);
    this.last = shapes.get(name);
    if (this.last) return this.last;
    const shape = new Shape(keys, this.compile);
    shapes.set(name, shape);
    this.cachedLength += Math.max(MIN_SHAPE_LENGTH, name.length);
    if (this.cachedLength > MAX_CACHED_LENGTH) {
      shapes.clear();
      this.cachedLength = 0;
    }
    return shape;
  }
}

/** The keys that objects have in common. */
class Shape {
  readonly keys: readonly string[];
  make: MakeRecord;
  /** An assignment to one of its keys may reach the prototype, as with `__proto__`. */
  mayBeInherited: boolean;
  /** About what a key takes in a wide record: an entry of a hash table, or one field once the shape has generated code. */
  bytesPerKey: number = 4 * WORD;

  constructor(keys: readonly string[], compile?: CompileRecord) {
    this.keys = keys.length <= FEW_KEYS ? keys.map(intern) : keys;
    // `make` never assigns the keys of a wide record to a plain object, so checking them is left to `fill`.
    this.mayBeInherited = keys.length > format.MAX_NARROW_KEYS || this.keys.some(isInherited);
    let created = 0;
    this.make = (stack, from) => {
      // Once the shape has proved common, generated code replaces this function, if code can be generated.
      const compiled = ++created === COMPILE_AFTER && compile?.(keys);
      if (compiled) {
        this.make = compiled;
        this.bytesPerKey = WORD;
      }
      // Assigning many keys ends in a hash table anyway, after creating hidden classes on the way.
      return keys.length > format.MAX_NARROW_KEYS ? dictionaryOf(keys, stack, from) : this.fill({}, stack, from);
    };
  }

  /** Like `make`, but fills an existing object. */
  fill(object: object, stack: readonly unknown[], from: number): object {
    const { keys } = this;
    const { length } = keys;
    const record = object as Record<string, unknown>;
    if (this.mayBeInherited && keys.some(isInherited)) {
      for (let at = 0; at < length; at++) defineProperty(record, keys[at] as string, stack[from + at], true);
      return record;
    }
    // In V8, an assignment is several times as fast if it always sees the same key, so the first three have their own.
    if (length > 0) record[keys[0] as string] = stack[from];
    if (length > 1) record[keys[1] as string] = stack[from + 1];
    if (length > 2) record[keys[2] as string] = stack[from + 2];
    for (let at = 3; at < length; at++) record[keys[at] as string] = stack[from + at];
    return record;
  }
}

/** Without a prototype, an object is a hash table from the start, and no key can reach a setter. */
function dictionaryOf(keys: readonly string[], stack: readonly unknown[], from: number): object {
  const dictionary = Object.create(null);
  for (let at = 0; at < keys.length; at++) dictionary[keys[at] as string] = stack[from + at];
  return Object.setPrototypeOf(dictionary, Object.prototype);
}

/** Converting another value, such as a sparse array, could take any amount of memory. */
function asString(value: unknown): string {
  if (typeof value !== 'string') throw new RangeError('the message has another value in place of a string');
  return value;
}

/** Returns V8's internalized copy of a string, which is faster to use as a property key. */
const intern = (key: string): string => Object.keys({ [key]: 0 })[0] as string;

const isInherited = (key: string): boolean => key in Object.prototype;

function createScratch() {
  const bytes = new Uint8Array(format.MAX_STRING_MESSAGE);
  return { bytes, view: new DataView(bytes.buffer), buffer: format.NodeBuffer.from(bytes.buffer, 0, bytes.length) };
}
