// Encodes thrown values for another thread, with the classes, properties and causes that structured clone would lose.
//
// An encoded error is a flat list of _parts_: the thrown value, and then each error that it refers to. A property that
// holds errors becomes a _link_, their positions in the list, so cycles and long chains need no recursion. Any other
// property is a _field_, which is copied:
//
//   new Error('a', { cause: new Error('b') })  ->  [{ message: 'a', links: { cause: 1 } }, { message: 'b' }]
//
// Any read of a thrown value may run a getter or a proxy trap that throws, which is why so many are guarded.

import { snapshot } from '#codec';
import { defineProperty } from '../../errors.js';
import { classNameOf, describeObject, escapeControls, isError } from '../../utils/describe.js';
import { isObject } from '../../utils/is-object.js';
import { hasMethod } from '../../utils/properties.js';
import { thrownInOrder } from '../../utils/suppressed-errors.js';
import { isDuration } from '../../utils/timers.js';
import { tryOr } from '../../utils/try-or.js';
import { findCloneLoss } from '../serialization/clone-checks.js';
import { objectTagOf, ownValue } from '../serialization/object-graph.js';
import type { CloneRules } from '../serialization/value-format.js';
import type { EncodedError, EncodedPart } from './frames.js';

/** Properties that are not enumerable on a native error. */
const HIDDEN_KEYS: readonly string[] = ['cause', 'errors'];
/** Base classes whose properties say nothing about an instance. */
const BASE_CLASSES = /^(Object|Error|DOMException|Readable|Writable|EventEmitter)$/;

// A getter may return a new `cause` each time, so the chain needs a limit.
const MAX_PARTS = 5_000;

// This limits only what cannot be cloned, such as a client object that leads to the whole application.
const MAX_REDUCED_DEPTH = 5;

/** Stands for a value that could not be read or copied. */
const UNREADABLE = Symbol();

/** Added to the names of a WebAssembly trap, because many unrelated classes are also called `RuntimeError`. */
export const WASM_TRAP = 'WebAssembly.RuntimeError';

type ErrorPart = Extract<EncodedPart, { kind: 'error' }>;

/**
 * Adds an error to the encoded parts and returns its position; undefined if there are too many. An `OmittedErrors` is
 * always added.
 */
type AddPart = (value: unknown) => number | undefined;

/** Clones a value, or throws. */
type CopyValue = (value: unknown) => unknown;

/**
 * Converts any thrown value into a form that can be cloned.
 *
 * Kept: built-in classes, `name`, `message` and `stack`; `cause` and `errors`, at any depth and in cycles; all other
 * properties, including inherited ones and those that are not enumerable. A thrown value that is not an error arrives
 * unchanged if it can be cloned, or else as a `NonError` with its properties.
 *
 * Not kept: custom classes and their methods, although `name` still names the class of the error. A property that
 * cannot be cloned is reduced to the parts that can, with a marker in place of each other part. At most 5,000 linked
 * errors are kept; an additional error says that others are missing.
 *
 * **Guarantees**: It never throws. `structuredClone` and `postMessage` accept its result, unless another `copy` is
 * given.
 */
export function encodeError(thrown: unknown, copy: CopyValue = (value) => structuredClone(value)): EncodedError {
  const found = [thrown];
  const positions = new Map([[thrown, 0]]);
  const add: AddPart = (value) => {
    const known = positions.get(value);
    if (known !== undefined) return known;
    if (found.length >= MAX_PARTS && !(value instanceof OmittedErrors)) return undefined;
    positions.set(value, found.length);
    return found.push(value) - 1;
  };
  const parts: EncodedPart[] = [];
  // `found` grows during this loop.
  for (const value of found) parts.push(encodePart(value, add, copy));
  return parts;
}

/**
 * Encodes an error for a frame that is posted as it is. Structured clone alone would send a small `Buffer` with the
 * memory that it shares with other tasks, and would accept what cannot leave a process. It still comes last, to find
 * what is too deeply nested to be posted.
 */
export const encodeForPosting = (thrown: unknown, { remote }: CloneRules): EncodedError =>
  encodeErrorFor(thrown, remote, structuredClone);

/**
 * Encodes the reason for aborting tasks, with only its name, message, stack and primitive properties. Objects and
 * hidden properties may hold another task, which the worker must not see and may be unable to receive.
 */
export function encodeReason(reason: unknown): EncodedError {
  if (!isObject(reason)) return encodeError(reason);
  // The keys of a `Buffer` are the positions of its bytes.
  const keys = ArrayBuffer.isView(reason) ? [] : tryOr(() => Object.keys(reason), []);
  const fields: Record<string, unknown> = {};
  for (const key of [...keys, 'name', 'message', 'stack', 'code', 'cause']) {
    const value: unknown = tryOr(() => Reflect.get(reason, key));
    if (value === null || /^(string|number|boolean|bigint)$/.test(typeof value)) fields[key] = value;
  }
  if (!isError(reason)) return encodeError(fields);
  // No field is an error, so there are no further parts to add.
  const addNoPart: AddPart = () => undefined;
  return [encodeErrorPart(reason, addNoPart, structuredClone, fields)];
}

/**
 * Like `encodeError`, but copies fields as results are copied to `remote`. Unlike `structuredClone`, that keeps a
 * `Buffer`, and fails for what could not be sent or stored there.
 *
 * @param finish - receives each such copy, and returns what the field is to hold
 */
export const encodeErrorFor = (
  thrown: unknown,
  remote: CloneRules['remote'],
  finish: CopyValue = (copy) => copy,
): EncodedError => encodeError(thrown, (value) => finish(snapshot('error', value, { remote })));

/** Restores a thrown value from the result of `encodeError`. */
export function decodeError(encoded: EncodedError): unknown {
  const values = encoded.map(decodePart);
  encoded.forEach((part, at) => {
    if (part.kind === 'value') return;
    const hidden = new Set([...HIDDEN_KEYS, ...(part.hidden ?? [])]);
    const set = (key: string, value: unknown): boolean => defineProperty(values[at], key, value, !hidden.has(key));
    for (const [key, value] of part.fields) set(key, value);
    for (const [key, link] of part.links) {
      set(key, typeof link === 'number' ? values[link] : link.map((each) => values[each]));
    }
  });
  return values[0];
}

/**
 * Returns the delay of a `RetryAfterError` in milliseconds, also if a cleanup has suppressed it. Undefined for any other
 * thrown value.
 */
export function retryAfterDelay(encoded: EncodedError): number | undefined {
  let [thrown] = encoded;
  // The count ends a cycle.
  for (
    let left = encoded.length;
    left > 0 && thrown?.kind === 'error' && thrown.names[0] === 'SuppressedError';
    left--
  ) {
    thrown = encoded[thrown.links.get('suppressed') as number];
  }
  if (thrown?.kind !== 'error' || thrown.fields.get('isRetryAfter') !== true) return undefined;
  const ms = thrown.fields.get('delay');
  return isDuration(ms) ? ms : undefined;
}

/** Lists the `name`, `code` and class names of any thrown object, and of those that it wraps. */
export function namesAndCodes(thrown: unknown): unknown[] {
  const found = new Set([thrown]);
  const marks: unknown[] = [];
  // `found` grows during this loop.
  for (const value of found) {
    if (!isObject(value)) continue;
    const read = (key: string) => tryOr(() => Reflect.get(value, key));
    marks.push(read('name'), read('code'), ...tryOr(() => classNames(value), []));
    const nested = [read('cause'), ...thrownInOrder(value), ...tryOr(() => Object.values(read('errors') ?? []), [])];
    for (const each of nested) {
      if (found.size < MAX_PARTS) found.add(each);
    }
  }
  return marks;
}

/** Creates an error of the built-in class with this name, if there is one. */
export function builtIn(name: string): Error | undefined {
  const known: unknown = Reflect.get(globalThis, name);
  if (typeof known !== 'function' || !(known.prototype instanceof Error)) return undefined;
  // AggregateError requires a list as its first argument; the other classes take it as an empty message.
  return tryOr(() => Reflect.construct(known, [[]]) as Error);
}

function encodePart(value: unknown, add: AddPart, copy: CopyValue): EncodedPart {
  if (isError(value)) return encodeErrorPart(value, add, copy);
  try {
    // A thrown value that is not an error is sent as it is, unless nothing of it would arrive: an instance
    // with only private fields is cloned as `{}`.
    const loss = findCloneLoss(value, undefined, { limit: 1, ignoresClasses: true });
    if (!loss || Object.keys(value as object).length > 0) return { kind: 'value', value: copy(value) };
  } catch {
    // The value cannot be cloned, so fall through to a `NonError`.
  }
  const message = `Non-error value: ${tryOr(() => describeNonError(value), 'unreadable')}`;
  const fields = encodeFields(isObject(value) ? value : {}, add, copy);
  return { kind: 'error', names: ['NonError', 'Error'], message, stack: `NonError: ${message}`, ...fields };
}

/** @param fields - the object whose properties are sent in place of those of `error` */
function encodeErrorPart(error: Error, add: AddPart, copy: CopyValue, fields: object = error): ErrorPart {
  const classes = tryOr(() => classNames(error), []);
  const className = classes[0] ?? 'Error';
  const name = tryOr(() => ownName(error, className), className);
  const message = tryOr(() => String(error.message ?? ''), '');
  const stack = tryOr(() => error.stack);
  return {
    kind: 'error',
    names: [...new Set([name, ...classes])],
    message,
    stack: typeof stack === 'string' ? stack : `${name}: ${message}`,
    ...encodeFields(fields, add, copy),
  };
}

/** Sorts the properties of an error into links and fields, and lists those that are to arrive as not enumerable. */
function encodeFields(error: object, add: AddPart, copy: CopyValue): Pick<ErrorPart, 'fields' | 'links' | 'hidden'> {
  const fields = new Map<string, unknown>();
  const links = new Map<string, number | number[]>();
  const hidden: string[] = [];
  const properties = tryOr(() => propertiesOf(error), new Map<string, boolean>());
  // `code` is listed because DOMException has it as a getter.
  for (const key of new Set([...properties.keys(), ...HIDDEN_KEYS, 'code'])) {
    if (key === 'name' || key === 'message' || key === 'stack') continue;
    // This is undefined for `cause`, `errors` or `code` if `propertiesOf` has not found them.
    const isEnumerable = properties.get(key);
    if (isEnumerable === false) hidden.push(key);
    let value: unknown = UNREADABLE;
    try {
      value = Reflect.get(error, key);
      if (isError(value)) {
        let link = add(value);
        // If there are too many parts, the chain ends with a note that says so.
        link ??= add(new OmittedErrors('the rest is'));
        if (link !== undefined) links.set(key, link);
      } else if (Array.isArray(value) && Object.values(value).some(isError)) {
        // Unlike the methods of an array, `Object.values` does not visit each hole.
        links.set(key, addParts(Object.values(value), add));
      } else if (value !== undefined || isEnumerable) {
        fields.set(key, copyWhole(value, copy));
      }
    } catch {
      // Reading or copying has failed. Leave out an unreadable property that the error is not known to have.
      if (isEnumerable === undefined && value === UNREADABLE) continue;
      // Otherwise, keep as much of it as can be cloned.
      fields.set(key, reduce(value, copy));
      // Such a property is typically a request or a response, which holds the task and credentials. Loggers leave it
      // out if it is not enumerable.
      hidden.push(key);
    }
  }
  return { fields, links, hidden };
}

/**
 * Lists the own and inherited properties of an object, and whether each is enumerable. It leaves out methods, and
 * properties that are private by both conventions: not enumerable, and with a leading underscore.
 */
function propertiesOf(object: object): Map<string, boolean> {
  const properties = new Map<string, boolean>();
  for (let owner: object | null = object; owner; owner = Object.getPrototypeOf(owner)) {
    if (owner !== object && BASE_CLASSES.test(Object(ownValue(owner, 'constructor')).name)) break;
    for (const key of Object.getOwnPropertyNames(owner)) {
      // Describing `stack` makes the engine format it, which may throw.
      const { value, enumerable = false } = tryOr(() => Object.getOwnPropertyDescriptor(owner, key)) ?? {};
      // A function counts as data only if it is an own, enumerable property, and no override such as `toString`.
      const isMethod = typeof value === 'function' && (owner !== object || !enumerable || key in Object.prototype);
      const isPrivate = !enumerable && key[0] === '_';
      if (!isMethod && !isPrivate && !properties.has(key)) properties.set(key, enumerable);
    }
  }
  return properties;
}

/** Adds a list of errors, as in an `AggregateError`, and returns their positions. A note replaces those too many. */
function addParts(values: readonly unknown[], add: AddPart): number[] {
  const links = values.map(add).filter((link) => link !== undefined);
  const missing = values.length - links.length;
  const note = missing > 0 ? add(new OmittedErrors(`${missing} more`)) : undefined;
  return note === undefined ? links : [...links, note];
}

/** A placeholder for the errors that exceed `MAX_PARTS`. */
class OmittedErrors extends Error {
  constructor(what: string) {
    super(`${what} omitted: an error is serialized with at most ${MAX_PARTS - 1} others`);
    this.stack = `Error: ${this.message}`;
  }
}

/** Lists the names of an object's class and its base classes, the most specific first. */
function classNames(error: object): string[] {
  const proto: object | null = Object.getPrototypeOf(error);
  // The last prototype is `Object.prototype`, which carries no information.
  if (!proto || !Object.getPrototypeOf(proto)) return [];
  const name: unknown = proto.constructor?.name;
  // A native class of this name is WebAssembly's. Unlike `instanceof`, this test works for any realm.
  if (name === 'RuntimeError' && /\{\s*\[native code\]/.test(String(proto.constructor))) {
    return [name, WASM_TRAP, 'Error'];
  }
  return [...(typeof name === 'string' && name !== '' ? [name] : []), ...classNames(proto)];
}

/**
 * The name that an error sets itself, or else the name of its class. A class that sets no name inherits that of its
 * built-in base class.
 */
function ownName(error: Error, className: string): string {
  const { name } = error;
  if (typeof name !== 'string' || name === '') return className;
  return Reflect.has(globalThis, name) && !Object.hasOwn(error, 'name') ? className : name;
}

/**
 * Copies the value of a property.
 *
 * @throws if it cannot be cloned without a loss, or is an event emitter such as a socket. The caller then reduces it.
 */
function copyWhole(value: unknown, copy: CopyValue): unknown {
  if (value === UNREADABLE || isEmitter(value) || findCloneLoss(value, undefined, { ignoresClasses: true })) {
    throw UNREADABLE;
  }
  // The copy is sent: a getter or proxy may behave differently when it is read again.
  return copy(value);
}

/** Copies the parts of a value that can be cloned, and puts a marker in place of each other part. */
function reduce(root: unknown, copy: CopyValue): unknown {
  const reduced = new Map<unknown, unknown>();
  const visit = (value: unknown, depth: number): unknown => {
    if (reduced.has(value)) return reduced.get(value);
    try {
      return copyWhole(value, copy);
    } catch {
      if (!isObject(value)) return marker(value === UNREADABLE ? 'unreadable' : typeof value);
    }
    // While the members are visited, a reference back to this object finds this marker.
    reduced.set(value, marker('circular'));
    const result = tryOr(() => reduceObject(value as object, depth, visit), marker('unreadable'));
    // An object that was too deep here may be reached by a shorter path.
    if (depth < MAX_REDUCED_DEPTH) reduced.set(value, result);
    else reduced.delete(value);
    return result;
  };
  return visit(root, 0);
}

/** Rebuilds an object that cannot be cloned whole from its members, each of which `visit` copies or reduces. */
function reduceObject(object: object, depth: number, visit: (value: unknown, depth: number) => unknown): unknown {
  const inner = (member: unknown): unknown => visit(member, depth + 1);
  const notCopied = marker(classNameOf(object) ?? 'Object');
  const { toJSON } = object as { readonly toJSON?: unknown };
  // An event emitter is opened only at the top, where it may be an HTTP response. The streams and sockets inside it
  // would only be noise, as would its private fields, which are filtered out below.
  if (depth === MAX_REDUCED_DEPTH || (isEmitter(object) && depth > 0) || ArrayBuffer.isView(object)) return notCopied;
  if (Array.isArray(object)) return object.map(inner);
  if (object instanceof Map) return new Map([...object].map(([key, member]) => [inner(key), inner(member)]));
  if (object instanceof Set) return new Set([...object].map(inner));
  if (objectTagOf(object) === 'Headers') return Object.fromEntries(object as Iterable<[string, string]>);
  const isNestedError = isError(object);
  if (typeof toJSON === 'function' && !isNestedError) return inner(toJSON.call(object));
  // At the top and in errors, inherited and non-enumerable properties count too. For example, the status and the
  // headers of a response are getters of its class.
  const keys = depth === 0 || isNestedError ? [...propertiesOf(object).keys()] : Object.keys(object);
  const members = [...(isNestedError ? ['name'] : []), ...keys]
    .filter((key) => !isEmitter(object) || key[0] !== '_')
    .map((key) => [key, inner(tryOr(() => Reflect.get(object, key), UNREADABLE))] as const);
  return members.length > 0 ? Object.fromEntries(members) : notCopied;
}

const isEmitter = (value: unknown): boolean => hasMethod(value, 'on');

const marker = (what: string): string => `[not copied: ${what}]`;

function describeNonError(value: unknown): string {
  if (typeof value === 'function') return `[Function ${value.name || '(anonymous)'}]`;
  return isObject(value) ? describeObject(value) : String(value);
}

function decodePart(part: EncodedPart): unknown {
  if (part.kind === 'value') return part.value;
  const { names, message } = part;
  // Logging an error prints its stack, which repeats the message. That may quote a task with control characters.
  const stack = escapeControls(part.stack);
  // Use the first name that gives a built-in subclass of `Error`. The error's own `name` comes first, then its classes
  // from the most specific on. `builtIn` returns nothing for `Error` itself, which is the fallback.
  let error: Error | undefined;
  for (const name of names) {
    error = builtIn(name);
    if (error && error.constructor !== Error) break;
  }
  error ??= new Error();
  defineProperty(error, 'name', names[0]);
  defineProperty(error, 'message', message);
  // Defining a new stack makes engines format the old one first. Assigning discards it.
  error.stack = stack;
  defineProperty(error, 'stack', stack);
  return error;
}
