import { FLOAT, INTEGER, LATIN1, MAX_STRING_MESSAGE, NodeBuffer, type NodeBytes, UTF16 } from './value-format.js';

/** Longer strings are copied faster by native code. */
const SHORT_TEXT = 32;

/** Writes numbers and strings into a buffer that grows as needed. */
export class ByteWriter {
  /** Number of bytes written. */
  length = 0;
  protected bytes: Uint8Array;
  private view: DataView;
  private buffer: NodeBytes | undefined;
  private readonly initialBuffer: Uint8Array;
  /** The most recent overflow buffer. The next large message reuses it, unless it has been garbage-collected. */
  private spare: WeakRef<Uint8Array> | undefined;
  private isReused = false;

  /** @param initialBuffer - the memory to write into, for as long as it is large enough */
  constructor(initialBuffer: Uint8Array) {
    this.initialBuffer = this.bytes = initialBuffer;
    this.view = new DataView(initialBuffer.buffer, initialBuffer.byteOffset, initialBuffer.length);
  }

  /** Whether the output is still in the buffer that was passed to the constructor. */
  get usesInitialBuffer(): boolean {
    return this.bytes === this.initialBuffer;
  }

  byte(byte: number): void {
    const at = this.reserve(1);
    this.bytes[at] = byte;
  }

  /** Writes an unsigned 32-bit integer in a variable-length encoding. Small values take one byte. */
  size(size: number): void {
    if (size < 0xff) return this.byte(size);
    const at = this.reserve(5);
    this.bytes[at] = 0xff;
    this.view.setUint32(at + 1, size, true);
  }

  number(number: number): void {
    const at = this.reserve(9);
    const { view } = this;
    if ((number | 0) === number && (number !== 0 || 1 / number > 0)) {
      view.setUint8(at, INTEGER);
      view.setInt32(at + 1, number, true);
      this.length = at + 5;
    } else {
      view.setUint8(at, FLOAT);
      view.setFloat64(at + 1, number, true);
    }
  }

  text(text: string): void {
    const { length } = text;
    const tagAt = this.length;
    this.byte(LATIN1);
    this.size(length);
    const at = this.reserve(2 * length);
    const { bytes } = this;
    if (NodeBuffer && length > SHORT_TEXT) {
      this.buffer ??= NodeBuffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      // Only ASCII takes one byte for each character.
      if (this.buffer.write(text, at, 2 * length) === length) this.length -= length;
      else this.wideText(text, tagAt, at);
      return;
    }
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0xff) return this.wideText(text, tagAt, at);
      bytes[at + i] = code;
    }
    this.length -= length;
  }

  floats(numbers: readonly number[]): void {
    this.size(numbers.length);
    const at = this.reserve(8 * numbers.length);
    const { view } = this;
    for (let i = 0; i < numbers.length; i++) view.setFloat64(at + 8 * i, numbers[i] as number, true);
  }

  raw(bytes: Uint8Array): void {
    this.size(bytes.length);
    const at = this.reserve(bytes.length);
    this.bytes.set(bytes, at);
  }

  /** Returns a copy of what was written. */
  protected toBytes(): Uint8Array {
    return this.bytes.slice(0, this.length);
  }

  /** Returns the output as a string with one character per byte. Only for short output, and only in Node. */
  protected toText(): string | undefined {
    if (!NodeBuffer || this.length > MAX_STRING_MESSAGE) return undefined;
    this.buffer ??= NodeBuffer.from(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
    return this.buffer.toString('latin1', 0, this.length);
  }

  /** Discards what was written. */
  reset(): void {
    this.length = 0;
    if (!this.usesInitialBuffer) {
      // A WeakRef keeps its target until the last microtask has run. A loop that packs single values would fill the memory.
      if (this.isReused) this.spare = new WeakRef(this.bytes);
      this.use(this.initialBuffer);
    }
    this.isReused = true;
  }

  private wideText(text: string, tagAt: number, at: number): void {
    this.bytes[tagAt] = UTF16;
    if (this.buffer) this.buffer.write(text, at, 'utf16le');
    else for (let i = 0; i < text.length; i++) this.view.setUint16(at + 2 * i, text.charCodeAt(i), true);
  }

  /** Returns the position of `count` more bytes. It may replace `bytes` and `view`. */
  private reserve(count: number): number {
    const at = this.length;
    this.length = at + count;
    if (this.length > this.bytes.length) this.grow(at);
    return at;
  }

  private grow(used: number): void {
    let bytes = this.spare?.deref();
    if (!bytes || bytes.length < this.length) bytes = new Uint8Array(2 * this.length);
    bytes.set(this.bytes.subarray(0, used));
    this.use(bytes);
  }

  private use(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.buffer = undefined;
  }
}
