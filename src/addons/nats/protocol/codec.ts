import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import { deserialize, Serializer } from 'node:v8';
import { unpack } from '../../../base/serialization/pack-values.js';
import { ValueWriter } from '../../../base/serialization/value-writer.js';
import { bufferOf, copyOf, joined, type Parts, PartsCursor } from './byte-parts.js';

/** A message begins with the length of its bytes and that of its natives. Its large buffers come last. */
const PREFIX_BYTES = 8;

export const newWriter = (bytes = 1024): ValueWriter =>
  new ValueWriter({ remote: 'another machine' }, new Uint8Array(bytes));

const isLarge = (native: unknown): native is ArrayBuffer =>
  types.isArrayBuffer(native) && !(native as { resizable?: boolean }).resizable;

/**
 * Writes a value as bytes: see `ValueWriter`. Some parts are the memory of the value itself, so they must be copied
 * before it can change.
 *
 * @throws DOMException: `DataCloneError`, if something in it cannot be cloned or cannot leave this machine.
 */
export function encodeParts(value: unknown, writer: ValueWriter = newWriter()): Parts {
  writer.write(value);
  const packed = writer.take();
  const [bytes, ...natives] = (Array.isArray(packed) ? packed : [packed]) as [Uint8Array, ...unknown[]];
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(bytes.length);
  if (natives.length === 0) return [joined([prefix, bytes])];
  const serializer = new Serializer();
  serializer.writeHeader();
  // A number is the length of a large buffer.
  serializer.writeValue(natives.map((native) => (isLarge(native) ? native.byteLength : native)));
  const clone = serializer.releaseBuffer();
  // V8 refuses a format newer than its own. 16 differs from 15 only for buffers above 4 GiB.
  if (clone[1] === 16) clone[1] = 15;
  prefix.writeUInt32BE(clone.length, 4);
  return [joined([prefix, bytes, clone]), ...natives.filter(isLarge).map((buffer) => new Uint8Array(buffer))];
}

/** Like `encodeParts`, in one piece. */
export const encode = (value: unknown): Uint8Array => joined(encodeParts(value));

/**
 * Reads what was encoded. Nothing in the value refers to `bytes`.
 *
 * @param large - gets its large buffers
 */
export function decode(bytes: Uint8Array | Parts, large: ArrayBuffer[] = []): unknown {
  const cursor = new PartsCursor(ArrayBuffer.isView(bytes) ? [bytes] : bytes);
  const prefix = bufferOf(joined(cursor.take(PREFIX_BYTES)));
  const packed = joined(cursor.take(prefix.readUInt32BE()));
  if (prefix.readUInt32BE(4) === 0) return unpack(packed);
  const natives = (deserialize(joined(cursor.take(prefix.readUInt32BE(4)))) as unknown[]).map((native) =>
    typeof native === 'number' ? large[large.push(copyOf(cursor.take(native)).buffer) - 1] : native,
  );
  return unpack([packed, ...natives]);
}
