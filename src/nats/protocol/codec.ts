import { types } from 'node:util';
import { Deserializer, Serializer } from 'node:v8';
import { describeClass } from '../../wire/clone-fault.js';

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

const CANNOT_SHARE = 'memory cannot be shared with another machine: give a copy';

const cannotClone = (message: string): DOMException => new DOMException(message, 'DataCloneError');

/** Writes only the bytes that a view shows, not the whole buffer behind it. */
class Writer extends Serializer {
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
    this.writeRawBytes(value as Uint8Array);
  }
}

class Reader extends Deserializer {
  _readHostObject(): ArrayBufferView {
    const kind = this.readUint32();
    const copy = new Uint8Array(this.readRawBytes(this.readUint32()));
    return kind === 0 ? copy : new globalThis[VIEWS[kind] as 'DataView'](copy.buffer);
  }
}

/** V8 leaves compiled code out without an error, and cannot read the message then. */
function refuseCompiledCode(value: unknown, seen: Set<object>): void {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || seen.has(value)) return;
  if ((value as Record<symbol, unknown>)[Symbol.toStringTag] === 'WebAssembly.Module')
    throw cannotClone('a WebAssembly.Module cannot be sent to another machine: compile it there');
  seen.add(value);
  const isCollection = Array.isArray(value) || value instanceof Map || value instanceof Set;
  for (const member of isCollection ? value : Object.values(value)) refuseCompiledCode(member, seen);
}

/**
 * Writes a value as bytes, by the structured clone algorithm.
 *
 * @throws DOMException: `DataCloneError`, if something in it cannot be cloned or cannot leave this machine.
 */
export function encode(value: unknown): Uint8Array {
  const writer = new Writer();
  writer._setTreatArrayBufferViewsAsHostObjects(true);
  writer.writeHeader();
  writer.writeValue(value);
  refuseCompiledCode(value, new Set());
  return writer.releaseBuffer();
}

/** Reads what `encode` wrote. Nothing in the value refers to `bytes`: each typed array has a buffer of its own size. */
export function decode(bytes: Uint8Array): unknown {
  const reader = new Reader(bytes);
  reader.readHeader();
  return reader.readValue();
}
