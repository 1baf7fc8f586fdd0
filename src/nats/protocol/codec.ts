import { types } from 'node:util';
import { Deserializer, Serializer } from 'node:v8';
import { cannotClone, describeClass } from '../../wire/clone-fault.js';
import { copyOf, joined, type Parts, PartsCursor } from './byte-parts.js';
import { refuseUnreadableClone } from './refuse-unreadable-clone.js';

/** The position in this list stands for the class in a message. */
const VIEWS = [
  'Uint8Array',
  'Int8Array',
  'Uint8ClampedArray',
  'Int16Array',
  'Uint16Array',
  'Int32Array',
  'Uint32Array',
  'Float32Array',
  'Float64Array',
  'BigInt64Array',
  'BigUint64Array',
  'DataView',
  'Float16Array',
];

/** The bytes of a view of this size follow the clone instead of being copied into it. */
const LARGE_BYTES = 16_384;
/** A message begins with the length of its clone, the highest byte first. */
const PREFIX = new Uint8Array(4);

const CANNOT_SHARE = 'memory cannot be shared with another machine: give a copy';

/** Writes only the bytes that a view shows, not the whole buffer behind it. */
class Writer extends Serializer {
  readonly large: Uint8Array[] = [];
  declare _setTreatArrayBufferViewsAsHostObjects: (flag: boolean) => void;
  _getDataCloneError: (message: string) => Error = cannotClone;

  _getSharedArrayBufferId(): never {
    throw cannotClone(CANNOT_SHARE);
  }

  _writeHostObject(value: object): void {
    if (!ArrayBuffer.isView(value)) throw cannotClone(`${describeClass(value)} cannot be sent to another machine`);
    if (types.isSharedArrayBuffer(value.buffer)) throw cannotClone(CANNOT_SHARE);
    // A view of a buffer that was moved away looks empty. Cloning refuses it.
    if (value.buffer.byteLength === 0) structuredClone(value);
    // A clone knows no subclasses: a Buffer arrives as a Uint8Array.
    this.writeUint32(VIEWS.indexOf(Reflect.get(Uint8Array.prototype, Symbol.toStringTag, value) ?? 'DataView'));
    this.writeUint32(value.byteLength);
    if (value.byteLength < LARGE_BYTES) this.writeRawBytes(value as Uint8Array);
    else this.large.push(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
  }
}

class Reader extends Deserializer {
  declare buffer: Uint8Array | undefined;
  readLarge: ((size: number) => Uint8Array) | undefined;

  _readHostObject(): ArrayBufferView {
    const kind = this.readUint32();
    const size = this.readUint32();
    const copy = size >= LARGE_BYTES && this.readLarge ? this.readLarge(size) : new Uint8Array(this.readRawBytes(size));
    return kind === 0 ? copy : new globalThis[VIEWS[kind] as 'DataView'](copy.buffer);
  }
}

/**
 * Writes a value as bytes, by the structured clone algorithm. All parts but the first are the memory of the value
 * itself, so they must be copied before it can change.
 *
 * @throws DOMException: `DataCloneError`, if something in it cannot be cloned or cannot leave this machine.
 */
export function encodeParts(value: unknown): Parts {
  const writer = new Writer();
  writer._setTreatArrayBufferViewsAsHostObjects(true);
  writer.writeRawBytes(PREFIX);
  writer.writeHeader();
  writer.writeValue(value);
  const clone = writer.releaseBuffer();
  refuseUnreadableClone(value, clone.length);
  clone.writeUInt32BE(clone.length - PREFIX.length);
  // V8 refuses a format newer than its own. 16 differs from 15 only for buffers above 4 GiB.
  if (clone[PREFIX.length + 1] === 16) clone[PREFIX.length + 1] = 15;
  return [clone, ...writer.large.splice(0)];
}

/** Like `encodeParts`, in one piece. */
export const encode = (value: unknown): Uint8Array => joined(encodeParts(value));

/**
 * Reads what was encoded. Nothing in the value refers to `bytes`: each typed array has a buffer of its own size.
 *
 * @param large - gets the buffers of the large typed arrays
 */
export function decode(bytes: Uint8Array | Parts, large: ArrayBuffer[] = []): unknown {
  const cursor = new PartsCursor(ArrayBuffer.isView(bytes) ? [bytes] : bytes);
  const length = joined(cursor.take(PREFIX.length)).reduce((sum, byte) => sum * 256 + byte, 0);
  const reader = new Reader(joined(cursor.take(length)));
  reader.readLarge = (size) => {
    const copy = copyOf(cursor.take(size));
    large.push(copy.buffer);
    return copy;
  };
  reader.readHeader();
  const value: unknown = reader.readValue();
  // Only a full garbage collection frees a reader, and so whatever it refers to.
  reader.buffer = reader.readLarge = undefined;
  return value;
}
