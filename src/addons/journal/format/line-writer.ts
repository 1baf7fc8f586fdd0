import { Checksums, END_LENGTH } from './checksum.js';
import type { OutcomeTexts } from './outcome-texts.js';

const ZERO = 0x30;
const NEWLINE = 0x0a;

/**
 * Writes records as bytes, one after the other. Strings that are put together from small pieces would have to be collected
 * again, which takes longer than all else that a tiny task needs.
 */
export class LineWriter {
  private bytes = Buffer.allocUnsafeSlow(1 << 16);
  private checksums = new Checksums(this.bytes);
  private end = 0;
  /** Where the present record begins. */
  private start = 0;

  /** The records that were finished. Valid until the next one begins. */
  get records(): Uint8Array {
    return this.bytes.subarray(0, this.start);
  }

  clear(): void {
    this.start = 0;
    this.begin();
  }

  /** Begins a record, and drops one that was not finished. */
  begin(): this {
    this.end = this.start;
    return this;
  }

  /** Adds text that is part of the record as it is. */
  add(text: string): this {
    const { length } = text;
    this.reserve(length < 1e6 ? 3 * length : Buffer.byteLength(text));
    const { bytes, end } = this;
    if (length < 16) {
      let at = 0;
      for (; at < length; at++) {
        const code = text.charCodeAt(at);
        if (code > 127) break;
        bytes[end + at] = code;
      }
      if (at === length) {
        this.end = end + length;
        return this;
      }
    }
    this.end = end + bytes.write(text, end);
    return this;
  }

  /** Adds a value as JSON; see `toText`. @throws Error: it cannot be written */
  value(value: unknown, texts: OutcomeTexts): this {
    // `-0` is no whole number in JSON.
    const isCount = typeof value === 'number' && (value | 0) === value && value >= 0 && 1 / value > 0;
    return isCount ? this.number(value) : this.add(texts.take(value));
  }

  /** Adds a whole number from 0. */
  number(number: number): this {
    // Only numbers of 31 bits are divided quickly.
    if (number > 0x7fff_ffff) return this.add(String(number));
    this.reserve(10);
    const { bytes, end } = this;
    const size = sizeOf(number);
    let rest = number | 0;
    for (let at = end + size - 1; at >= end; at--) {
      const next = (rest / 10) | 0;
      bytes[at] = ZERO + rest - next * 10;
      rest = next;
    }
    this.end = end + size;
    return this;
  }

  /** Ends the record. */
  finish(): void {
    this.reserve(END_LENGTH + 1);
    this.checksums.write(this.start, this.end);
    this.end += END_LENGTH;
    this.bytes[this.end++] = NEWLINE;
    this.start = this.end;
  }

  private reserve(count: number): void {
    if (this.end + count <= this.bytes.length) return;
    const bytes = Buffer.allocUnsafeSlow(Math.max(2 * this.bytes.length, this.end + count));
    this.bytes.copy(bytes, 0, 0, this.end);
    this.bytes = bytes;
    this.checksums = new Checksums(bytes);
  }
}

/** Returns how many digits a number of 31 bits has. */
function sizeOf(number: number): number {
  if (number < 1e5) return number < 100 ? (number < 10 ? 1 : 2) : number < 1000 ? 3 : number < 1e4 ? 4 : 5;
  return number < 1e7 ? (number < 1e6 ? 6 : 7) : number < 1e8 ? 8 : number < 1e9 ? 9 : 10;
}
