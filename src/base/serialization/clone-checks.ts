// Finds the parts of a value that structured clone would silently change, and warns about the first of them.
//
// For example, an instance loses the getters of its class, and an error loses its `code`. The search is depth-first,
// and gives up after a fixed number of values. It returns a _fault_, to whose path each level adds its _step_, such as
// `.headers` or `[0]`, on the way back.

import { DEVELOPMENT } from '#development';
import type { TransferList } from '../../task.js';
import { describeValue } from '../../utils/describe.js';
import { isObject } from '../../utils/is-object.js';
import { tryOr } from '../../utils/try-or.js';
import { binaryBytes } from './byte-size.js';
import { describeClass, isPlain, kindOf, ownValue } from './object-graph.js';

/** A part that cloning would change or cannot copy, with the path to it from the value that is sent. */
interface CloneFault {
  /** What it is and what happens to it. It completes a sentence that begins with the path: "task.headers …". */
  readonly what: string;
  readonly steps: string[];
}

/** Carries a warning from a worker or a scheduler thread to the pool's `CloneWarning`. */
export interface CloneLossFrame {
  readonly type: 'clone-loss';
  readonly loss: string;
}

/** Maximum number of values that are checked, including members of arrays and maps. The rest is not checked. */
const MAX_VALUES = 10_000;
/**
 * A longer array counts as a column of primitives, and is skipped, if its first, middle and last elements are
 * primitive.
 */
const MIN_COLUMN = 64;
const MAX_DEPTH = 100;
/**
 * Depth from which visited values are recorded. Checking a shallower value again in a cycle is cheaper than recording
 * it.
 */
const RECORD_FROM = 3;

/** Error names that survive cloning. */
const KEPT_NAMES = ['Error', 'EvalError', 'RangeError', 'ReferenceError', 'SyntaxError', 'TypeError', 'URIError'];
const KEPT_FIELDS = ['name', 'message', 'stack', 'cause'];

/**
 * Types that structured clone supports, but without properties added to them. `String` is missing because a boxed
 * string has a property for each character.
 */
const CLONEABLE = ['Map', 'Set', 'Date', 'RegExp', 'Number', 'Boolean', 'BigInt', 'ArrayBuffer', 'SharedArrayBuffer'];

/** Reports the first value that cloning would change. Later values are not checked, so they cost nothing. */
export class CloneWarning {
  hasWarned = false;
  private readonly emit: (loss: string) => void;

  constructor(emit: (loss: string) => void) {
    this.emit = emit;
  }

  check(root: string, value: unknown, transferred?: TransferList): void {
    if (this.hasWarned) return;
    const fault = findCloneLoss(value, transferred);
    if (fault) this.report(describeLoss(root, fault));
  }

  report(loss: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.emit(loss);
  }
}

/** Creates the check for another thread. It forwards to the pool, which warns once for all of its workers. */
export const forwardedWarning = (post: (frame: CloneLossFrame) => void): CloneWarning =>
  new CloneWarning((loss) => post({ type: 'clone-loss', loss }));

/**
 * Finds the first part of a value that structured clone would silently change. It calls no getters. Some parts that
 * make cloning throw are reported as well.
 *
 * @param transferred - objects that are transferred instead of cloned.
 * @param options - how many values to check, and whether an instance with fields may lose its getters and iterator
 */
export function findCloneLoss(
  value: unknown,
  transferred?: TransferList,
  { limit = MAX_VALUES, ignoresClasses = false }: { limit?: number; ignoresClasses?: boolean } = {},
): CloneFault | undefined {
  if (!DEVELOPMENT || !isObject(value)) return undefined;
  // A proxy or an object that imitates a known type may throw. Cloning it will report the error.
  return tryOr(() => new CloneLossSearch(transferred, limit, ignoresClasses).inspect(value, 0));
}

/** Whether cloning would change one of these objects itself, whatever its members are. */
export const changesAny = (objects: readonly object[], transferred?: TransferList): boolean =>
  objects.slice(0, MAX_VALUES).some((object) => findCloneLoss(object, transferred, { limit: 1 }));

export const describeLoss = (root: string, { steps, what }: CloneFault): string => `${root}${steps.join('')} ${what}`;

/** The members that cloning would visit, read without calling getters. */
export function membersWithSteps(value: object): [step: string, member: unknown][] {
  if (value instanceof Map) {
    return [...value].flatMap(([key, member], at): [string, unknown][] => [
      [keyStep(at), key],
      [valueStep(key), member],
    ]);
  }
  if (value instanceof Set) return [...value].map((member, at) => [entryStep(at), member]);
  if (ArrayBuffer.isView(value)) return [];
  if (value instanceof Error) return [['.cause', ownValue(value, 'cause')]];
  const step = Array.isArray(value) ? listStep : propertyStep;
  return Object.keys(value).map((key) => [step(key), ownValue(value, key)]);
}

class CloneLossSearch {
  private remaining: number;
  private visited: Set<object> | undefined;
  private readonly transferred: TransferList | undefined;
  private readonly ignoresClasses: boolean;

  constructor(transferred: TransferList | undefined, limit: number, ignoresClasses: boolean) {
    this.ignoresClasses = ignoresClasses;
    this.transferred = transferred;
    this.remaining = limit;
  }

  /** Returns the first fault in an object or its members. A transferred object is not cloned, so it has none. */
  inspect(value: object, depth: number): CloneFault | undefined {
    if (this.remaining-- <= 0) return undefined;
    if (depth > MAX_DEPTH || this.transferred?.includes(value)) return undefined;
    if (depth >= RECORD_FROM) {
      this.visited ??= new Set();
      if (this.visited.has(value)) return undefined;
      this.visited.add(value);
    }
    if (Array.isArray(value)) return this.checkClass(value) ?? this.list(value, depth);
    if (ArrayBuffer.isView(value)) return this.checkClass(value);
    if (!isPlain(value)) return this.special(value, kindOf(value), depth);
    const keys = Object.keys(value);
    return keys.length > 0 ? this.fields(value, keys, depth) : checkSymbolKeys(value);
  }

  private list(list: readonly unknown[], depth: number): CloneFault | undefined {
    if (isColumn(list)) return undefined;
    for (let at = 0; at < list.length && this.remaining > 0; at++) {
      const each = list[at];
      if (!isObject(each)) {
        this.remaining--;
        continue;
      }
      const fault = this.inspect(each, depth + 1);
      if (fault) return prependStep(`[${at}]`, fault);
    }
    return undefined;
  }

  private fields(value: object, keys: readonly string[], depth: number): CloneFault | undefined {
    for (const key of keys) {
      if (this.remaining-- <= 0) return undefined;
      const member = ownValue(value, key);
      const fault = isObject(member) ? this.inspect(member, depth + 1) : undefined;
      if (fault) return prependStep(propertyStep(key), fault);
    }
    return undefined;
  }

  /** Checks an object that is not plain, an array or a view. `tag` is its built-in class, as `kindOf` names it. */
  private special(value: object, tag: string, depth: number): CloneFault | undefined {
    // The keys of a boxed string are its characters, which are not lost.
    if (tag === 'String') return undefined;
    if (tag === 'Error') return this.error(value as Error, depth) ?? this.checkClass(value);
    const keys = Object.keys(value);
    // An instance of a user's class, or a platform object such as a `URL`.
    if (!CLONEABLE.includes(tag)) {
      if (keys.length === 0) return checkOpaque(value, tag);
      // Platform objects keep their class, and so do Node's histograms, which have `constructor` as a field.
      const keepsClass = (tag !== 'Object' && tag in globalThis) || Object.hasOwn(value, 'constructor');
      const classFault = keepsClass ? undefined : this.checkClass(value);
      return classFault ?? this.fields(value, keys, depth);
    }
    // A `Map`, a `Date` and the like keep their content, but lose added properties and what a subclass provides.
    if (keys.length > 0) {
      return faultOf(`is ${describeClass(value)} that arrives without its property ${quoteNames(keys)}`);
    }
    const fault = this.checkClass(value);
    if (fault) return fault;
    if (tag === 'Map') return this.entries(Map.prototype.entries.call(value), depth, keyStep);
    return tag === 'Set' ? this.entries(Set.prototype.entries.call(value), depth, entryStep) : undefined;
  }

  /** Reports the getters and the iterator that an object loses with its class, unless own properties shadow them. */
  private checkClass(value: object): CloneFault | undefined {
    const lost = this.ignoresClasses ? undefined : lostMembers(value)?.filter((key) => !Object.hasOwn(value, key));
    if (!lost?.length) return undefined;
    return faultOf(`is ${describeClass(value)} that arrives without its ${quoteNames(lost)}`);
  }

  /** Checks the keys and values of a map, or the members of a set. `step` gives the path to a key or a member. */
  private entries(entries: Iterable<unknown[]>, depth: number, step: typeof keyStep): CloneFault | undefined {
    let at = 0;
    for (const [key, member] of entries) {
      if (this.remaining-- <= 0) return undefined;
      const inKey = isObject(key) && this.inspect(key, depth + 1);
      if (inKey) return prependStep(step(at), inKey);
      // In the entries of a set, the member is the key, which has just been checked.
      const fault = member !== key && isObject(member) && this.inspect(member, depth + 1);
      if (fault) return prependStep(valueStep(key), fault);
      at++;
    }
    return undefined;
  }

  /** Checks an error. Cloning keeps only a built-in name and the `KEPT_FIELDS`. */
  private error(error: Error, depth: number): CloneFault | undefined {
    const { name } = error;
    const lost = Object.keys(error).filter((key) => !KEPT_FIELDS.includes(key));
    // The `errors` of an `AggregateError` are lost too, but are not enumerable.
    if (Object.hasOwn(error, 'errors') && !lost.includes('errors')) lost.push('errors');
    const without = lost.length > 0 ? `without its ${quoteNames(lost)}` : '';
    if (!KEPT_NAMES.includes(name)) {
      return faultOf(`is an error named ${quoteNames([name])} that arrives as Error ${without}`);
    }
    if (without) return faultOf(`is ${describeClass(error)} that arrives ${without}`);
    const cause = ownValue(error, 'cause');
    const fault = isObject(cause) && this.inspect(cause, depth + 1);
    return fault ? prependStep('.cause', fault) : undefined;
  }
}

/** Whether a long array seems to hold only primitives, which cloning cannot change, judging by three elements. */
const isColumn = (list: readonly unknown[]): boolean =>
  list.length > MIN_COLUMN &&
  !isObject(list[0]) &&
  !isObject(list[list.length >> 1]) &&
  !isObject(list[list.length - 1]);

const lostByPrototype = /* @__PURE__ */ new WeakMap<object, PropertyKey[] | undefined>();

/** Returns the keys of the getters and the iterator that an object has from classes that are not built in, if any. */
export function lostMembers(value: object): PropertyKey[] | undefined {
  const proto: object = Object.getPrototypeOf(value);
  if (proto === Array.prototype || isPlain(value)) return undefined;
  if (!lostByPrototype.has(proto)) {
    const isLost = (key: PropertyKey): unknown =>
      typeof key === 'string' ? Object.getOwnPropertyDescriptor(proto, key)?.get : key === Symbol.iterator;
    const keys = isBuiltIn(proto) ? [] : [...Reflect.ownKeys(proto).filter(isLost), ...(lostMembers(proto) ?? [])];
    lostByPrototype.set(proto, keys.length > 0 ? [...new Set(keys)] : undefined);
  }
  return lostByPrototype.get(proto);
}

/** Whether this is the prototype of `Buffer` or of a global native class, in any realm. */
function isBuiltIn(proto: object): boolean {
  const Class = ownValue(proto, 'constructor');
  if (typeof Class !== 'function') return false;
  return Object.hasOwn(Class, 'isBuffer') || (Class.name in globalThis && String(Class).includes('[native code]'));
}

/** Checks a plain object without string keys. If it keeps its data under symbols, cloning drops all of it. */
function checkSymbolKeys(value: object): CloneFault | undefined {
  const isKept = (key: symbol): boolean => !Object.prototype.propertyIsEnumerable.call(value, key);
  return Object.getOwnPropertySymbols(value).every(isKept)
    ? undefined
    : faultOf('has only symbols as keys, and arrives as an empty object');
}

/**
 * Checks an instance of a class that has no own properties. Either the runtime can clone it, or its state is private
 * and would be lost.
 */
function checkOpaque(value: object, tag: string): CloneFault | undefined {
  // A trial clone tells which. Binary data and media are exempt, because their copy would be large and might have to be
  // closed.
  if (tag in globalThis && binaryBytes(value) !== undefined) return undefined;
  // Deno 2.9.6 refuses a `Headers` or a `URL` only if it is cloned by itself, as here. Inside another value, it arrives
  // empty. See test/upstream/deno-clones-inner-headers-empty.sh.
  const copy = tryOr(() => structuredClone(value));
  if (!copy) return faultOf(`is ${describeClass(value)}, which cannot be cloned`);
  return isPlain(copy) ? faultOf(`is ${describeClass(value)}, which arrives as an empty object`) : undefined;
}

const faultOf = (what: string): CloneFault => ({ what, steps: [] });

/** Adds a step to the front of the path. */
function prependStep(step: string, fault: CloneFault): CloneFault {
  fault.steps.unshift(step);
  return fault;
}

const propertyStep = (key: string): string =>
  /^[A-Za-z_$][\w$]{0,59}$/.test(key) ? `.${key}` : `[${describeValue(key)}]`;

const valueStep = (key: unknown): string => {
  const isShown = typeof key === 'string' || typeof key === 'number' || typeof key === 'boolean';
  return `.get(${isShown ? describeValue(key) : '…'})`;
};
const keyStep = (at: number): string => `.keys()[${at}]`;
const entryStep = (at: number): string => `.values()[${at}]`;

const listStep = (key: string): string => (/^\d+$/.test(key) ? `[${key}]` : propertyStep(key));

const quoteNames = (names: readonly unknown[]): string => names.map((name) => JSON.stringify(String(name))).join(', ');
