// Inspects values as structured clone sees them: the classes of their objects, their members and their size.

import { sumOf } from '../../utils/arithmetic.js';
import { isObject } from '../../utils/is-object.js';
import { binaryBytes, countSharedOnce, platformClassOf, primitiveBytes } from './byte-size.js';

/** A scan lists one container for this many bytes, which is enough to notice a cycle or a large shared object. */
const BYTES_PER_SAMPLE = 512;

/**
 * - `quick` lists all binary data, media and instances without fields, but only some other objects. It may count a small object twice, and may
 *   skip the named properties of an array.
 * - `full` lists every object and counts it once, which is slower.
 */
type ScanMode = 'quick' | 'full';

/** Measures a value, without its shared memory, and lists its objects. Like structured clone, it calls getters. */
export function scan(value: unknown, mode: ScanMode = 'quick'): { objects: Set<object>; bytes: number } {
  const listsAll = mode === 'full';
  // Remembering every container (object, array, map or set) can cost more than the clone itself. So the quick scan
  // remembers only _samples_: one container for every `BYTES_PER_SAMPLE`. A cycle soon leads back to one of them.
  const objects = new Set<object>();
  const pending: object[] = [];
  let bytes = 0;
  let sampledAt = 0;
  let repeats = 0;
  const visit = (member: unknown): void => {
    bytes += primitiveBytes(member);
    if (isObject(member)) pending.push(member);
  };
  visit(value);
  for (let object = pending.pop(); object; object = pending.pop()) {
    if (listsAll) {
      const countBefore = objects.size;
      objects.add(object);
      if (objects.size === countBefore) continue;
    }
    const size = Array.isArray(object) ? undefined : binaryBytes(object);
    const isContainer = size === undefined;
    if (!listsAll && objects.has(object)) {
      // This object has been counted, so skip it. But if many samples recur, the containers between them are being
      // counted repeatedly too. Then start again, and list all objects.
      if (!isContainer) continue;
      repeats++;
      if (repeats < objects.size / 16) continue;
      return scan(value, 'full');
    }
    const bytesBefore = bytes;
    if (isContainer) forEachMember(object, visit, listsAll);
    else bytes += size;
    if (isContainer && bytes === bytesBefore && isEmptyInstance(object)) objects.add(object);
    // Binary data and media are always listed, and a container only if the next sample is due.
    if (isContainer && bytes - sampledAt < BYTES_PER_SAMPLE) continue;
    objects.add(object);
    if (isContainer) sampledAt = bytes;
  }
  return { objects, bytes };
}

/** Whether this is an instance of a user's class, and has no fields. A platform object has the name of a global. */
export function isEmptyInstance(object: object): boolean {
  if (Array.isArray(object) || isPlain(object)) return false;
  const tag = objectTagOf(object);
  return (tag === 'Object' || !(tag in globalThis)) && Object.keys(object).length === 0;
}

/** Marks the shared memory among these objects as known to this thread. Returns the size of what was new. */
export const countNewSharedMemory = (objects: Set<object>): number => sumOf(objects, countSharedOnce);

/** Returns a value in which some objects are replaced. Its containers are copied, and added to `replacements`. */
export function substitute(value: unknown, replacements: Map<unknown, unknown>): unknown {
  if (!isObject(value) || replacements.size === 0) return value;
  if (replacements.has(value)) return replacements.get(value);
  const copy = containerLike(value);
  if (!copy) return value;
  replacements.set(value, copy);
  const inner = (member: unknown): unknown => substitute(member, replacements);
  if (copy instanceof Map) {
    for (const [key, member] of value as typeof copy) copy.set(inner(key), inner(member));
  } else if (copy instanceof Set) {
    for (const member of value as typeof copy) copy.add(inner(member));
  } else {
    for (const key of Object.keys(value)) Reflect.set(copy, key, inner(value[key as never]));
  }
  return copy;
}

/** Returns the objects in a value that hold a scarce resource, such as a camera's buffer, until they are closed. */
export const mediaIn = (value: unknown): { close(): void }[] =>
  [...scan(value).objects].filter((object): object is { close(): void } =>
    ['VideoFrame', 'AudioData', 'ImageBitmap'].includes(platformClassOf(object) as string),
  );

/** Visits the values in a container, and the keys of a map. `withNamed` includes the named properties of an array. */
export function forEachMember(object: object, visit: (member: unknown) => void, withNamed = true): void {
  if (Array.isArray(object)) {
    // An array that seems to contain `undefined` may be sparse and huge. `Object.values` skips its holes.
    const members = withNamed || Array.prototype.includes.call(object, undefined) ? Object.values(object) : object;
    // An iterator is slower, and `members[index]` makes V8 convert numbers to a form that is slower to clone.
    for (let index = 0; index < members.length; index++) visit(Array.prototype.at.call(members, index));
  } else if (object instanceof Set) {
    for (const member of object) visit(member);
  } else if (object instanceof Map) {
    for (const entry of object) {
      visit(entry[0]);
      visit(entry[1]);
    }
  } else if (1 in object) {
    // The object seems to have numeric keys, each of which `for … in` would convert to a string. Visit its
    // values as an array instead, which has no named properties to look for.
    forEachMember(Object.values(object), visit, false);
  } else {
    for (const key in object) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: in this loop V8 knows the answer, unlike with hasOwn
      if (Object.prototype.hasOwnProperty.call(object, key)) visit(object[key as never]);
    }
  }
}

/** The value of an own property, without calling a getter. */
export const ownValue = (value: object, key: PropertyKey): unknown =>
  Object.getOwnPropertyDescriptor(value, key)?.value;

/** The _tag_ of an object: `Map` for `[object Map]`. */
export const objectTagOf = (value: object): string => Object.prototype.toString.call(value).slice(8, -1);

/** Whether this is an ordinary object without a custom `Symbol.toStringTag`. */
export const isUntagged = (object: object): boolean =>
  !(Symbol.toStringTag in object) && Object.prototype.toString.call(object) === '[object Object]';

/** A _brand check_ uses a method or getter of a built-in class, which throws unless the object is a real instance. */
const BRAND_CHECKS: readonly (readonly [new (...args: never[]) => object, (object: object) => unknown])[] = [
  [Map, (object) => Map.prototype.has.call(object, 0)],
  [Set, (object) => Set.prototype.has.call(object, 0)],
  [Date, (object) => Date.prototype.getTime.call(object)],
  [RegExp, (object) => Reflect.get(RegExp.prototype, 'source', object)],
  [ArrayBuffer, (object) => Reflect.get(ArrayBuffer.prototype, 'byteLength', object)],
];

/**
 * Returns the class by which structured clone would copy an object, such as `Map`, `Error` or `Blob`, or `Object` for
 * an ordinary one. An unknown tag is returned as it is. The answer decides how the object is serialized, and what it
 * loses. No single test gives it:
 *
 * - The _tag_, as in `[object Map]`, also works for an object from another realm, such as a `vm` context. But any class
 *   can set it with `Symbol.toStringTag`: a type of Apache Arrow calls itself `Date`.
 * - `instanceof` finds a subclass that has set another tag. But it also accepts `Object.create(Map.prototype)`.
 * - A brand check cannot be misled. But it fails by throwing, which is slow, so it only confirms the other two.
 */
export function kindOf(object: object): string {
  if (isUntagged(object)) return 'Object';
  const tag = objectTagOf(object);
  // Errors have no portable brand check. One that has set its own tag is still copied as an `Error`, whereas an error
  // class of the platform, such as `DOMException`, is copied as itself.
  if (object instanceof Error) {
    const hasCustomTag = tag === 'Object' || !(tag in globalThis);
    if (hasCustomTag) return 'Error';
  }
  for (const [Class, checkBrand] of BRAND_CHECKS) {
    const looksLikeInstance = tag === Class.name || object instanceof Class;
    if (!looksLikeInstance) continue;
    try {
      checkBrand(object);
      return Class.name;
    } catch {
      // It only imitates the class, so its fields are copied like those of any object.
      return 'Object';
    }
  }
  return tag;
}

/** Whether an object was made by `{}` or `Object.create(null)`, in any realm. */
export function isPlain(value: object): boolean {
  const proto: object | null = Object.getPrototypeOf(value);
  return proto === Object.prototype || proto === null || Object.getPrototypeOf(proto) === null;
}

/** The class of a value, or else its tag, with an article: `a Headers`, `an AbortSignal`. */
export function describeClass(value: object): string {
  const name: unknown = value.constructor?.name;
  const known = typeof name === 'string' && name !== '' && name !== 'Object' ? name : objectTagOf(value);
  return `${/^[AEIO]/i.test(known) ? 'an' : 'a'} ${known}`;
}

/** Up to this many objects, a linear search is faster than a set. */
const MAX_LINEAR_SEARCH = 16;

/** Numbers the objects in a value in visiting order, so that repeated references and cycles can be serialized. */
export class SeenObjects {
  count = 0;
  private readonly few: (object | undefined)[] = [];
  /** Most values are trees, for which a set is sufficient and twice as fast as a map. */
  private many: Set<object> | undefined;
  private numbers: Map<object, number> | undefined;

  /** Returns the number of an object that was visited before. Otherwise the object gets the next number. */
  visit(object: object): number | undefined {
    const { few, count } = this;
    if (count < MAX_LINEAR_SEARCH) {
      for (let at = 0; at < count; at++) {
        if (few[at] === object) return at;
      }
      few[count] = object;
    } else if (this.numbers) {
      const number = this.numbers.get(object);
      if (number !== undefined) return number;
      this.numbers.set(object, count);
    } else {
      this.many ??= new Set(few as object[]);
      this.many.add(object);
      // If the set has not grown, the object is a repetition. Its number is needed, so a map takes over from here on.
      if (this.many.size === count) return this.numberAll(this.many).get(object);
    }
    this.count++;
    return undefined;
  }

  clear(): void {
    for (let at = Math.min(this.count, MAX_LINEAR_SEARCH) - 1; at >= 0; at--) this.few[at] = undefined;
    this.count = 0;
    this.many = undefined;
    this.numbers = undefined;
  }

  private numberAll(objects: Set<object>): Map<object, number> {
    const numbers = new Map<object, number>();
    for (const object of objects) numbers.set(object, numbers.size);
    this.numbers = numbers;
    return numbers;
  }
}

/** Creates a container of the same kind for `substitute` to fill. Undefined for other objects, such as a `Date`. */
function containerLike(object: object): object | undefined {
  if (Array.isArray(object)) return new Array(object.length);
  if (object instanceof Map) return new Map();
  if (object instanceof Set) return new Set();
  // Spreading defines the keys, so that assigning to `__proto__` cannot change the prototype.
  return objectTagOf(object) === 'Object' ? { ...object } : undefined;
}
