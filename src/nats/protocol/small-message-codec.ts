import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import type { Parts } from './byte-parts.js';
import { TextCache, writeLatin1 } from './latin1-strings.js';

/** Larger messages are left to the serializer of V8. Members of arrays and objects count as values. */
const MAX_BYTES = 2_048;
const MAX_VALUES = 128;
/** A longer text is copied by native code. */
const SHORT_TEXT = 64;

/** The byte before a value. No clone begins with `ROW`. */
const UNDEFINED = 0;
const NULL = 1;
const FALSE = 2;
const TRUE = 3;
const INTEGER = 4;
const FLOAT = 5;
const LATIN1 = 6;
const UTF16 = 7;
const RECORD = 8;
const ARRAY = 9;
const ROW = 0xff;

/** A tag and a length; a tag and a float. */
const HEADER_BYTES = 3;
const FLOAT_BYTES = 9;

export const isSmallRow = (parts: Parts): boolean => parts[0]?.[0] === ROW;

/**
 * Writes a short list of primitives, arrays and plain objects, so that reading it gives what a structured clone would
 * give. A thread that has just woken up takes longer to set up the serializer of V8 than to do all this.
 */
export class SmallRowWriter {
  private readonly bytes = Buffer.alloc(MAX_BYTES);
  private readonly view = new DataView(this.bytes.buffer);
  private at = 0;
  private valuesLeft = 0;

  /** Returns undefined if the row is too large, or has other values, or has one object twice. */
  write(row: readonly unknown[]): Uint8Array | undefined {
    this.at = 0;
    this.valuesLeft = MAX_VALUES;
    if (!this.list(ROW, row, [])) return undefined;
    const copy = Buffer.allocUnsafe(this.at);
    for (let at = 0; at < copy.length; at++) copy[at] = this.bytes[at] as number;
    return copy;
  }

  private value(value: unknown, seen: object[]): boolean {
    if (--this.valuesLeft < 0 || this.at + FLOAT_BYTES > MAX_BYTES) return false;
    if (value === undefined) return this.tag(UNDEFINED);
    if (value === null) return this.tag(NULL);
    if (typeof value === 'boolean') return this.tag(value ? TRUE : FALSE);
    if (typeof value === 'number') return this.number(value);
    if (typeof value === 'string') return this.text(value);
    if (typeof value !== 'object' || seen.includes(value) || types.isProxy(value)) return false;
    seen.push(value);
    if (!Array.isArray(value)) return this.record(value as Record<string, unknown>, seen);
    return value.length <= this.valuesLeft && hasOnlyElements(value) && this.list(ARRAY, value, seen);
  }

  private number(value: number): true {
    const isInteger = Object.is(value | 0, value);
    this.tag(isInteger ? INTEGER : FLOAT);
    if (isInteger) this.view.setInt32(this.at, value, true);
    else this.view.setFloat64(this.at, value, true);
    this.at += isInteger ? 4 : 8;
    return true;
  }

  private text(text: string): boolean {
    const { length } = text;
    const from = this.at + HEADER_BYTES;
    if (from + 2 * length > MAX_BYTES) return false;
    const isLatin1 = length <= SHORT_TEXT && writeLatin1(this.bytes, from, text);
    this.header(isLatin1 ? LATIN1 : UTF16, length);
    this.at += isLatin1 ? length : this.bytes.write(text, from, 'utf16le');
    return true;
  }

  private list(tag: number, list: readonly unknown[], seen: object[]): boolean {
    const { length } = list;
    this.header(tag, length);
    for (let at = 0; at < length; at++) if (!this.value(list[at], seen)) return false;
    return true;
  }

  private record(record: Record<string, unknown>, seen: object[]): boolean {
    if (Object.getPrototypeOf(record) !== Object.prototype) return false;
    const keys = Object.keys(record);
    // An `arguments` object looks like a record with numbered fields, but cannot be cloned.
    if ((keys[0] ?? '0') === '0' && types.isArgumentsObject(record)) return false;
    this.header(RECORD, keys.length);
    for (const key of keys) if (key === '__proto__' || !this.text(key) || !this.value(record[key], seen)) return false;
    return true;
  }

  private header(tag: number, length: number): void {
    this.tag(tag);
    this.view.setUint16(this.at, length, true);
    this.at += 2;
  }

  private tag(tag: number): true {
    this.bytes[this.at++] = tag;
    return true;
  }
}

/** False for an array with gaps, or with names such as the result of a regular expression. Names come last. */
function hasOnlyElements(list: readonly unknown[]): boolean {
  const keys = Object.keys(list);
  return keys.length === list.length && (keys.length === 0 || keys.at(-1) === String(list.length - 1));
}

/** Reads what a `SmallRowWriter` has written. */
export class SmallRowReader {
  private readonly texts = new TextCache();
  private at = 0;

  /** @throws RangeError if the bytes are no whole row. */
  read(bytes: Buffer): unknown[] {
    this.at = 0;
    const row = this.value(bytes) as unknown[];
    if (this.at !== bytes.length) throw new RangeError(`the message has ${bytes.length} bytes instead of ${this.at}`);
    return row;
  }

  private value(bytes: Buffer): unknown {
    const tag = bytes[this.at++];
    if (tag === UNDEFINED) return undefined;
    if (tag === NULL) return null;
    if (tag === FALSE || tag === TRUE) return tag === TRUE;
    if (tag === INTEGER) return bytes.readInt32LE(this.skip(4));
    if (tag === FLOAT) return bytes.readDoubleLE(this.skip(8));
    const length = bytes.readUInt16LE(this.skip(2));
    if (tag === LATIN1) return this.texts.readLatin1(bytes, this.skip(length), this.at);
    if (tag === UTF16) return bytes.toString('utf16le', this.skip(2 * length), this.at);
    return tag === RECORD ? this.record(bytes, length) : this.list(bytes, length);
  }

  private list(bytes: Buffer, length: number): unknown[] {
    const list: unknown[] = [];
    while (list.length < length) list.push(this.value(bytes));
    return list;
  }

  private record(bytes: Buffer, length: number): object {
    const record: Record<string, unknown> = {};
    for (let left = length; left > 0; left--) {
      const key = this.value(bytes);
      if (typeof key !== 'string' || key === '__proto__') throw new RangeError('the message has an invalid field name');
      record[key] = this.value(bytes);
    }
    return record;
  }

  /** Returns the position before the bytes. */
  private skip(count: number): number {
    this.at += count;
    return this.at - count;
  }
}
