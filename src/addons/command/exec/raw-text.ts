import { Buffer, isUtf8 } from 'node:buffer';

/** Bytes in a form that JSON keeps: as text if they are valid UTF-8, or else with one character for each byte. */
export type RawText = string | { readonly latin1: string };

export function rawText(bytes: Uint8Array): RawText {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return isUtf8(buffer) ? buffer.toString() : { latin1: buffer.toString('latin1') };
}

export const rawBytes = (text: RawText): Buffer =>
  typeof text === 'string' ? Buffer.from(text) : Buffer.from(text.latin1, 'latin1');

/** Splits bytes at a separator and changes nothing else. As in xargs, an empty line is no task, unless a NUL ends it. */
export function splitRaw(bytes: Buffer, separator: number): RawText[] {
  const lines: RawText[] = [];
  for (let start = 0; start <= bytes.length; ) {
    const found = bytes.indexOf(separator, start);
    const end = found < 0 ? bytes.length : found;
    if (end > start || separator === 0) lines.push(rawText(bytes.subarray(start, end)));
    start = end + 1;
  }
  return lines;
}
