import type { Buffer } from 'node:buffer';

const CACHE_SIZE = 256;

/** Writes one byte for each character. Returns false at the first one that needs two. For a short text this is faster than `Buffer.write`. */
export function writeLatin1(bytes: Uint8Array, from: number, text: string): boolean {
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0xff) return false;
    bytes[from + at] = code;
  }
  return true;
}

/** Reads short texts that come again and again, such as field names. V8 must hash and look up each new string. */
export class TextCache {
  private readonly texts = new Array<string>(CACHE_SIZE).fill('');

  readLatin1(bytes: Buffer, from: number, to: number): string {
    let hash = 0;
    for (let at = from; at < to; at++) hash = (31 * hash + (bytes[at] as number)) & (CACHE_SIZE - 1);
    const known = this.texts[hash] as string;
    let isSame = known.length === to - from;
    for (let at = from; isSame && at < to; at++) isSame = known.charCodeAt(at - from) === bytes[at];
    if (!isSame) this.texts[hash] = bytes.toString('latin1', from, to);
    return this.texts[hash] as string;
  }
}
