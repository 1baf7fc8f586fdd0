// The format of the messages on the pipes between a pool and a worker process.

import { Buffer } from 'node:buffer';
import { MIB } from '../../../utils/arithmetic.js';
import { loadV8 } from './runtime.js';

/** The header of a message is 4 bytes for the length of the body, and 1 byte for its encoding. */
const HEADER_BYTES = 5;
const AS_BYTES = 0;
const AS_CLONE = 1;

/** The header of a cloned message whose length is not known yet. */
export const EMPTY_HEADER: Buffer = Buffer.from([0, 0, 0, 0, AS_CLONE]);

/** Bun has no `Serializer`, only functions that do the same for a whole value. */
const isBun = process.versions.bun !== undefined;

/** Encodes a message, with its header. */
export function toBytes(message: unknown): Buffer {
  return message instanceof Uint8Array ? withHeader(AS_BYTES, message) : cloneBytes(message);
}

/** A reassembly buffer up to this size is reused, to reduce garbage collection. */
const KEPT_BYTES = MIB;

/** Reassembles messages from a stream of chunks. */
export class MessageReader {
  /** The buffer for a message that spans several chunks. */
  private buffer = Buffer.alloc(0);
  /** Number of bytes received so far. */
  private filled = 0;
  /** Length of the message, or of its header as long as that is incomplete. */
  private size = HEADER_BYTES;
  private readonly receive: (message: unknown) => void;
  private readonly unreadable: (error: unknown) => void;

  constructor(receive: (message: unknown) => void, unreadable: (error: unknown) => void) {
    this.receive = receive;
    this.unreadable = unreadable;
  }

  push(chunk: Buffer): void {
    let rest = chunk;
    while (rest.length > 0) {
      // If a message starts here with a complete header, its size is known; otherwise this is 0. A message that lies
      // wholly within the chunk is read in place, and any other is collected in the buffer.
      const size = this.filled === 0 && rest.length >= HEADER_BYTES ? sizeOf(rest) : 0;
      if (size > 0 && size <= rest.length) {
        this.read(rest.subarray(0, size));
        rest = rest.subarray(size);
      } else {
        const consumed = this.fill(rest, size || this.size);
        rest = rest.subarray(consumed);
      }
    }
  }

  /** Appends bytes until the buffer holds `size`, and reads the message if it is complete. Returns the number taken. */
  private fill(bytes: Buffer, size: number): number {
    this.ensureCapacity(size);
    const count = bytes.copy(this.buffer, this.filled, 0, size - this.filled);
    this.filled += count;
    if (this.filled < size) return count;
    this.size = sizeOf(this.buffer);
    // Only the header is complete so far, and it announces a body.
    if (this.size > size) return count;
    const message = this.buffer.subarray(0, size);
    this.filled = 0;
    this.size = HEADER_BYTES;
    this.read(message);
    if (this.buffer.length > KEPT_BYTES) this.buffer = Buffer.alloc(0);
    return count;
  }

  private ensureCapacity(size: number): void {
    this.size = size;
    if (size <= this.buffer.length) return;
    const { buffer } = this;
    this.buffer = Buffer.allocUnsafeSlow(size);
    buffer.copy(this.buffer, 0, 0, this.filled);
  }

  private read(bytes: Buffer): void {
    let message: unknown;
    try {
      message = fromBytes(bytes);
    } catch (error) {
      this.unreadable(error);
      return;
    }
    this.receive(message);
  }
}

function withHeader(kind: number, body: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(HEADER_BYTES + body.length);
  bytes.writeUInt32LE(body.length);
  bytes[HEADER_BYTES - 1] = kind;
  bytes.set(body, HEADER_BYTES);
  return bytes;
}

function cloneBytes(message: unknown): Buffer {
  const { Serializer, serialize } = loadV8();
  if (isBun) return withHeader(AS_CLONE, serialize(message));
  const serializer = new Serializer();
  // Leave room for our header and fill in the length afterwards, so that the body need not be copied.
  serializer.writeRawBytes(EMPTY_HEADER);
  serializer.writeHeader();
  serializer.writeValue(message);
  const bytes = serializer.releaseBuffer();
  bytes.writeUInt32LE(bytes.length - HEADER_BYTES);
  return bytes;
}

function fromBytes(bytes: Buffer): unknown {
  const body = bytes.subarray(HEADER_BYTES);
  // Copy the bytes, because the buffer is reused for the next message.
  if (bytes[HEADER_BYTES - 1] === AS_BYTES) return new Uint8Array(body);
  const { Deserializer, deserialize } = loadV8();
  if (isBun) return deserialize(body);
  const deserializer = new Deserializer(body);
  deserializer.readHeader();
  return deserializer.readValue();
}

const sizeOf = (header: Buffer): number => HEADER_BYTES + header.readUInt32LE();

/** Tells a worker process that the application has replaced the `write` method of a stream since the worker started. */
export interface ForwardMessage {
  readonly rearguardForward: 'stdout' | 'stderr';
}
