// Stores any cloneable value as JSON text, which stays readable in SQL wherever JSON can represent the value.
//
// Any other value becomes a _wrapper_: an object whose only key is `$packed`, `$serialized` or `$encoded`.

import { deserialize, serialize } from 'node:v8';
import { loadedSerializers } from '#platform';
import { SeenObjects } from '../../../base/serialization/object-graph.js';
import { pack, unpack } from '../../../base/serialization/pack-values.js';
import { decodeWith, encodeWith, type Serializer } from '../../../base/serialization/serializer.js';
import { MAX_ARGUMENTS } from '../../../base/serialization/transfer.js';
import { hasOnlyIndexKeys } from '../../../base/serialization/value-format.js';
import { RearguardError } from '../../../errors.js';
import { describeThrown } from '../../../utils/describe.js';
import { isObject } from '../../../utils/is-object.js';
import type { Serializers } from '../../pool-api.js';

/** The key of a wrapper object for a value that JSON cannot represent. */
const PACKED = '$packed';
/** Both are base64. _Natives_ are the parts that `pack` leaves to V8's serializer. `[]` stands for `undefined`. */
type PackedText = readonly [bytes?: string, natives?: string];

/** The key of a wrapper for the output of threads.js serializers, for a whole value or for some arguments of a task. */
const SERIALIZED = '$serialized';
type SerializedText = readonly [value: unknown, positions?: readonly number[]];

/** The key of a wrapper for the output of the `serializer` option. */
const ENCODED = '$encoded';
/** Deeper values are packed, because parsers of JSON have limits. */
const MAX_DEPTH = 24;
/** From this length, listing the keys of an array takes longer than `hasOnlyIndexKeys`. */
const LONG_ARRAY = 256;

/**
 * Writes a value as JSON. Values that JSON would alter, such as dates, maps, bytes and shared references, use the
 * binary format of worker messages, and are stored in base64 as `{"$packed": […]}`. A serializer encodes it first.
 *
 * @throws DOMException: `DataCloneError`, if a part of it exists only in this process. Or what a getter throws.
 */
export function toText(value: unknown, serializer?: Serializer): string {
  // JSON has no `undefined`, so an empty wrapper stands for it.
  if (value === undefined) return `{"${PACKED}":[]}`;
  // A user's object that looks like a wrapper would be unwrapped on reading, so it has to be wrapped itself.
  if (
    fitsJson(value, MAX_DEPTH) &&
    !isWrapper(PACKED, value) &&
    !isWrapper(SERIALIZED, value) &&
    !isWrapper(ENCODED, value)
  ) {
    return JSON.stringify(value);
  }
  if (serializer) return `{"${ENCODED}":${packedText(encodeWith(serializer, value))}}`;
  // `serializedText` returns a text only if a serializer that is registered with threads.js handles the value.
  return serializedText(value) ?? packedText(value);
}

/** Restores a value from the parsed text of `toText`. */
export function fromText(parsed: unknown, serializer?: Serializer): unknown {
  // `toText` writes plain JSON or one of three wrappers: _encoded_ by the option `serializer`, _serialized_ by the
  // serializers of threads.js, or _packed_ as bytes. The first two contain a packed value, hence the recursion.
  if (isWrapper(ENCODED, parsed)) {
    try {
      if (serializer) return decodeWith(serializer, fromText(parsed[ENCODED]));
    } catch (cause) {
      const message = `the serializer cannot decode a value in the journal: ${describeThrown(cause)}`;
      throw new RearguardError(message, { cause });
    }
    throw new RearguardError('the journal was written with a serializer: use readJournal(path, { serializer })');
  }
  if (isWrapper(SERIALIZED, parsed)) {
    const [text, positions] = parsed[SERIALIZED];
    const encoded = fromText(text) as unknown[];
    // With `positions`, the value is an array in which only those members were serialized. Otherwise the whole was.
    for (const at of positions ?? []) encoded[at] = threadsJs().deserialize(encoded[at]);
    return positions ? encoded : threadsJs().deserialize(encoded);
  }
  if (!isWrapper(PACKED, parsed)) return parsed;
  const [bytes, natives] = parsed[PACKED].map((text) => Buffer.from(text as string, 'base64'));
  // A wrapper without bytes stands for `undefined`. `natives` are any parts that `pack` left to V8's serializer.
  return bytes && unpack(natives ? [bytes, ...(deserialize(natives) as unknown[])] : bytes);
}

let serializers: Serializers | undefined;
const threadsJs = (): Serializers => (serializers ??= loadedSerializers());

function packedText(value: unknown): string {
  const packed = pack(value, { remote: 'a journal' });
  if (!Array.isArray(packed)) return `{"${PACKED}":["${packed.toBase64()}"]}`;
  const [bytes, ...natives] = packed;
  return `{"${PACKED}":["${(bytes as Uint8Array).toBase64()}","${serialize(natives).toBase64()}"]}`;
}

/**
 * Applies the serializers of threads.js to an instance of a user's class, which packing would turn into a plain object.
 * Any other value is returned as it is. A class with the name of a global counts as built in.
 */
function serialized(value: unknown): unknown {
  const type = typeof value === 'object' ? value?.constructor : undefined;
  if (typeof type !== 'function' || type.name in globalThis) return value;
  const encoded = threadsJs().serialize(value);
  // The marker shows that threads.js has serialized an error. Packing keeps more of an error, so the original is used.
  return Object(encoded).__error_marker ? value : encoded;
}

/** Applies the serializers that are registered with threads.js. Returns undefined if they change nothing. */
function serializedText(value: unknown): string | undefined {
  const whole = serialized(value);
  if (!Object.is(whole, value)) return `{"${SERIALIZED}":[${packedText(whole)}]}`;
  // A short array may be the arguments of a threads.js function, which are serialized one by one.
  if (!Array.isArray(value) || value.length > MAX_ARGUMENTS) return undefined;
  // The array may have properties that hide its methods or its `constructor`, so none of those is used. Holes stay.
  const encoded: unknown[] = Array(value.length);
  const positions: number[] = [];
  for (const at of encoded.keys()) {
    if (at in value) encoded[at] = serialized(value[at]);
    if (!Object.is(encoded[at], value[at])) positions.push(at);
  }
  return positions.length > 0 ? `{"${SERIALIZED}":[${packedText(encoded)},[${positions}]]}` : undefined;
}

/** What each kind of wrapper holds. */
interface Wrapped {
  readonly [PACKED]: PackedText;
  readonly [SERIALIZED]: SerializedText;
  readonly [ENCODED]: unknown;
}

const isWrapper = <Key extends keyof Wrapped>(key: Key, value: unknown): value is Pick<Wrapped, Key> =>
  isObject(value) && key in value && Object.keys(value).length === 1;

/**
 * Whether the value survives a JSON round trip.
 *
 * @param depth - how many more levels of objects are allowed
 * @param seen - the objects visited so far. It is created at the first nested object, so that flat values need none.
 */
function fitsJson(value: unknown, depth: number, seen?: SeenObjects): boolean {
  // JSON turns `NaN` and the infinities into `null`, and -0 into 0.
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean';
  if (value === null) return true;
  // The object is nested too deeply, or JSON would store what its `toJSON` returns in its place.
  if (depth === 0 || typeof (value as { toJSON?: unknown }).toJSON === 'function') return false;
  // JSON cannot represent a shared reference or a cycle. The root need not be recorded, because a cycle through it also
  // visits another object twice.
  if (seen?.visit(value) !== undefined) return false;
  let visited = seen;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) {
      const member: unknown = value[at];
      if (typeof member === 'object') visited ??= new SeenObjects();
      if (!fitsJson(member, depth - 1, visited)) return false;
    }
    // JSON drops the named properties of an array, such as those of a regular expression match. Both tests rule them
    // out, and the second is faster for a long array.
    return value.length < LONG_ARRAY ? Object.keys(value).length === value.length : hasOnlyIndexKeys(value);
  }
  // If the object is not plain, as with a `Map`, JSON would not restore its type.
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const key in value) {
    const member: unknown = value[key as never];
    if (typeof member === 'object') visited ??= new SeenObjects();
    if (!fitsJson(member, depth - 1, visited)) return false;
  }
  return true;
}
