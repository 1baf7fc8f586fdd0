import { crc32 } from 'node:zlib';

/** A record ends with `,"crc":"0123abcd"}`: the CRC-32 of all bytes before that. */
export const END_LENGTH = 18;
const DIGITS_AT = 8;
/** The ASCII of `,"cr`, `c":"` and `"}`. */
const FIRST = 0x2c22_6372;
const SECOND = 0x6322_3a22;
const LAST = 0x227d;

/** Ends a record that is written as a text. */
export const finish = (body: string): string => `${body},"crc":"${crc32(body).toString(16).padStart(8, '0')}"}\n`;

/** A call of zlib takes as long as summing so many bytes here, and most records are far shorter. */
const LONG = 400;

/** Eight tables of 256 entries, for "slicing-by-8" of Kounavis and Berry. */
let tables: Int32Array | undefined;

function makeTables(): Int32Array {
  const made = new Int32Array(8 * 256);
  for (let at = 0; at < made.length; at++) {
    let sum = at < 256 ? at : (made[at - 256] as number);
    for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? 0xedb8_8320 ^ (sum >>> 1) : sum >>> 1;
    made[at] = sum;
  }
  return made;
}

/** Writes and checks the ends of the records in one block of memory. */
export class Checksums {
  readonly bytes: Uint8Array;
  private readonly view: DataView;
  private readonly tables: Int32Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    tables ??= makeTables();
    this.tables = tables;
  }

  /** Ends the record from `start` to `end` with `END_LENGTH` more bytes. */
  write(start: number, end: number): void {
    const { view } = this;
    const sum = this.sum(start, end);
    view.setInt32(end, FIRST);
    view.setInt32(end + 4, SECOND);
    view.setInt32(end + DIGITS_AT, hex(sum >>> 16));
    view.setInt32(end + DIGITS_AT + 4, hex(sum));
    view.setInt16(end + DIGITS_AT + 8, LAST);
  }

  /** Whether the line from `start` to `end` ends with its checksum. */
  isRight(start: number, end: number): boolean {
    if (!this.hasEnd(start, end)) return false;
    const at = end - END_LENGTH;
    const sum = this.sum(start, at);
    const { view } = this;
    return view.getInt32(at + DIGITS_AT) === hex(sum >>> 16) && view.getInt32(at + DIGITS_AT + 4) === hex(sum);
  }

  /** Whether the line ends with any checksum. */
  hasEnd(start: number, end: number): boolean {
    const { view } = this;
    const at = end - END_LENGTH;
    if (at < start || view.getInt16(end - 2) !== LAST) return false;
    return view.getInt32(at) === FIRST && view.getInt32(at + 4) === SECOND;
  }

  private sum(start: number, end: number): number {
    if (end - start > LONG) return crc32(this.bytes.subarray(start, end));
    const { view, tables } = this;
    let sum = -1;
    let at = start;
    for (; at + 8 <= end; at += 8)
      sum = lookUp(tables, 1024, sum ^ view.getInt32(at, true)) ^ lookUp(tables, 0, view.getInt32(at + 4, true));
    for (; at < end; at++) sum = (tables[(sum ^ view.getUint8(at)) & 0xff] as number) ^ (sum >>> 8);
    return ~sum;
  }
}

const lookUp = (tables: Int32Array, from: number, word: number): number =>
  (tables[from + 768 + (word & 0xff)] as number) ^
  (tables[from + 512 + ((word >>> 8) & 0xff)] as number) ^
  (tables[from + 256 + ((word >>> 16) & 0xff)] as number) ^
  (tables[from + (word >>> 24)] as number);

/** Returns the four hexadecimal digits of the lower 16 bits, in ASCII. */
function hex(bits: number): number {
  const digits = ((bits & 0xf000) << 12) | ((bits & 0xf00) << 8) | ((bits & 0xf0) << 4) | (bits & 0xf);
  // Adding 6 carries over where a digit is a letter, and the letters begin 39 after the numbers end.
  return (digits + 0x3030_3030 + (((digits + 0x0606_0606) >>> 4) & 0x0101_0101) * 39) | 0;
}
