import { Buffer } from 'node:buffer';

/** Bytes that follow each other, but are not joined: that would cost a copy, and time to collect it. */
export type Parts = readonly Uint8Array[];

export const sizeOf = (parts: Parts): number => parts.reduce((sum, part) => sum + part.length, 0);

/** Shows the same memory as a `Buffer`. */
export const bufferOf = (bytes: Uint8Array): Buffer =>
  bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

/** Reads parts from their start to their end. */
export class PartsCursor {
  private readonly parts: Parts;
  private index = 0;
  private offset = 0;

  constructor(parts: Parts) {
    this.parts = parts;
  }

  /** Returns views of the next bytes. Throws if there are fewer. */
  take(size: number): Parts {
    const taken: Uint8Array[] = [];
    for (let left = size; left > 0; ) {
      const part = this.parts[this.index];
      if (!part) throw new RangeError(`the message ends ${left} bytes too early`);
      const view = part.subarray(this.offset, this.offset + left);
      taken.push(view);
      left -= view.length;
      this.offset += view.length;
      if (this.offset < part.length) break;
      this.index++;
      this.offset = 0;
    }
    return taken;
  }
}

/** Copies parts into a buffer of exactly their size. */
export function copyOf(parts: Parts): Uint8Array<ArrayBuffer> {
  const copy = new Uint8Array(Buffer.allocUnsafeSlow(sizeOf(parts)).buffer);
  let at = 0;
  for (const part of parts) {
    copy.set(part, at);
    at += part.length;
  }
  return copy;
}

export const joined = (parts: Parts): Uint8Array => (parts.length === 1 ? (parts[0] as Uint8Array) : copyOf(parts));

/** Cuts a message into pieces of at most `size` bytes. */
export function piecesOf(parts: Parts, size: number): Parts[] {
  const total = sizeOf(parts);
  const cursor = new PartsCursor(parts);
  return Array.from({ length: Math.ceil(total / size) }, (_, at) => cursor.take(Math.min(size, total - at * size)));
}
