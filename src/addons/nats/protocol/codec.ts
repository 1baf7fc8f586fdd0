import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import { deserialize, Serializer } from 'node:v8';
import { unpack } from '../../../base/serialization/pack-values.js';
import { ValueWriter } from '../../../base/serialization/value-writer.js';

/** A message begins with the length of its bytes and that of its natives. Its large buffers come last. */
const PREFIX_BYTES = 8;

export const newWriter = (bytes = 1024): ValueWriter =>
  new ValueWriter({ remote: 'another machine' }, new Uint8Array(bytes));

/** Shows the same memory as a `Buffer`. */
export const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

const isLarge = (native: unknown): native is ArrayBuffer =>
  types.isArrayBuffer(native) && !(native as { resizable?: boolean }).resizable;

/**
 * Writes a value as bytes: see `ValueWriter`.
 *
 * @throws DOMException: `DataCloneError`, if something in it cannot be cloned or cannot leave this machine.
 */
export function encode(value: unknown, writer: ValueWriter = newWriter()): Uint8Array {
  writer.write(value);
  const packed = writer.take();
  const [bytes, ...natives] = (Array.isArray(packed) ? packed : [packed]) as [Uint8Array, ...unknown[]];
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(bytes.length);
  if (natives.length === 0) return Buffer.concat([prefix, bytes]);
  const serializer = new Serializer();
  serializer.writeHeader();
  // A number is the length of a large buffer.
  serializer.writeValue(natives.map((native) => (isLarge(native) ? native.byteLength : native)));
  const clone = serializer.releaseBuffer();
  // V8 refuses a format newer than its own. 16 differs from 15 only for buffers above 4 GiB.
  if (clone[1] === 16) clone[1] = 15;
  prefix.writeUInt32BE(clone.length, 4);
  return Buffer.concat([prefix, bytes, clone, ...natives.filter(isLarge).map((buffer) => new Uint8Array(buffer))]);
}

/**
 * Reads what was encoded. Nothing in the value refers to `bytes`.
 *
 * @param large - gets its large buffers
 */
export function decode(bytes: Uint8Array, large: ArrayBuffer[] = []): unknown {
  let at = 0;
  const take = (size: number): Uint8Array => {
    at += size;
    if (at > bytes.length) throw new RangeError(`the message ends ${at - bytes.length} bytes too early`);
    return bytes.subarray(at - size, at);
  };
  const prefix = bufferOf(take(PREFIX_BYTES));
  const packed = take(prefix.readUInt32BE());
  if (prefix.readUInt32BE(4) === 0) return unpack(packed);
  const natives = (deserialize(take(prefix.readUInt32BE(4))) as unknown[]).map((native) =>
    typeof native === 'number' ? large[large.push(new Uint8Array(take(native)).buffer) - 1] : native,
  );
  return unpack([packed, ...natives]);
}
