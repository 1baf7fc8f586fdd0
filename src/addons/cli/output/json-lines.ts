// Prints the JSON lines of the commands, without the losses of `JSON.stringify`.

import { Buffer, isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { objectTagOf } from '../../../base/serialization/object-graph.js';
import { originalError } from '../../../errors.js';
import { describeThrown, reasonOf } from '../../../utils/describe.js';
import { isObject } from '../../../utils/is-object.js';
import { tryOr } from '../../../utils/try-or.js';

/** Values nested more deeply take the slow path, which detects circular references. */
const PLAIN_DEPTH = 32;
/** A fixed limit, so that whether a value can be printed does not depend on the available stack. */
const MAX_PRINTED_DEPTH = 2_000;

/**
 * Serializes a value as one line of JSON. What `JSON.stringify` would drop or garble is written in the closest form:
 * - a bigint as a number with all its digits; `NaN` and the infinities as strings
 * - bytes (`Buffer`, `Uint8Array`, `ArrayBuffer`, `DataView`) as a string in Base64; other typed arrays as arrays
 * - a map as its entries, a set as its values, an error with its name and message, a regular expression as its text
 *
 * @throws TypeError: the value contains itself, or something like a `Blob`.
 * @throws RangeError: it is nested too deeply.
 */
export const jsonLine = (value: unknown): string =>
  (isPlain(value, PLAIN_DEPTH) ? JSON.stringify(value) : exactJson(value, new Set())) ?? 'null';

/** Throws what `jsonLine` would, and is cheap for plain values. */
export const checkLine = (value: unknown): void =>
  void (isPlain(value, PLAIN_DEPTH) || bytesOf(value) || jsonLine(value));

/** The error of a task whose result has made `jsonLine` throw. */
export const noJsonError = (cause: Error): Error =>
  new Error(`the result is not serializable as JSON: ${cause.message.split('\n')[0]}`);

/** Returns strings and bytes unchanged, and any other value as one line of JSON. */
export const plainLine = (value: unknown): string | Uint8Array =>
  typeof value === 'string' ? value : (bytesOf(value) ?? jsonLine(value));

/** Like `jsonLine`, but returns a placeholder instead of throwing, because a child task can be any value. */
export function taskLine(task: unknown): string {
  try {
    return jsonLine(task);
  } catch (error) {
    return JSON.stringify(`a task that is not serializable as JSON: ${(error as Error).message}`);
  }
}

/** Converts an undecodable message to a JSON value without loss: a string if it is valid UTF-8, otherwise Latin-1. */
export function rawText(bytes: Uint8Array): string | { readonly latin1: string } {
  const buffer = asBuffer(bytes);
  return isUtf8(buffer) ? buffer.toString() : { latin1: buffer.toString('latin1') };
}

/** Converts an error to a plain object. If a solver threw, its original error is used. */
export function plainError(error: Error): { readonly name: string; readonly message: string } {
  const thrown = originalError(error);
  // Without a message, the reason is another property, which may be a value that cannot be converted to a string.
  if (thrown instanceof Error) return { name: thrown.name, message: tryOr(() => reasonOf(thrown), '') };
  return { name: 'Error', message: describeThrown(thrown) };
}

/** Whether `JSON.stringify` is known to keep the meaning of a value. Looks at most `depth` levels deep. */
function isPlain(value: unknown, depth: number): boolean {
  // `JSON.stringify` turns `NaN` and the infinities into `null`, and throws for a bigint.
  if (typeof value === 'number') return Number.isFinite(value);
  if (!isObject(value)) return typeof value !== 'bigint';
  // A value that is nested this deeply may be circular, so it is left to `exactJson`, which detects that.
  if (depth === 0) return false;
  if (Array.isArray(value)) return value.every((each) => isPlain(each, depth - 1));
  // An instance of a class, such as a `Map`, may have content that is not in its properties.
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) {
    if (!isPlain((value as Record<string, unknown>)[name], depth - 1)) return false;
  }
  return true;
}

/**
 * The slow path of `jsonLine`. Like `JSON.stringify`, it returns undefined for `undefined`, a function or a symbol,
 * which become `null` in an array, and are left out of an object.
 *
 * @param ancestors - the objects that contain this value, to detect circular references and to measure the depth
 */
function exactJson(value: unknown, ancestors: Set<unknown>): string | undefined {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number' && !Number.isFinite(value)) return `"${value}"`;
  if (!isObject(value)) return JSON.stringify(value);
  if (ancestors.has(value)) throw new TypeError('it contains a circular reference');
  if (ancestors.size === MAX_PRINTED_DEPTH) {
    throw new RangeError(`it is nested more than ${MAX_PRINTED_DEPTH} levels deep`);
  }
  const form = closestForm(value);
  // The object has become a primitive, as a date or bytes do.
  if (typeof form !== 'object') return exactJson(form, ancestors);
  ancestors.add(value);
  const parts: string[] = [];
  if (Array.isArray(form)) {
    for (const each of form) parts.push(exactJson(each, ancestors) ?? 'null');
  } else {
    for (const [name, each] of Object.entries(form as object)) {
      const text = exactJson(each, ancestors);
      if (text !== undefined) parts.push(`${JSON.stringify(name)}:${text}`);
    }
  }
  // The same object may appear again beside this one, which is not a circular reference.
  ancestors.delete(value);
  return Array.isArray(form) ? `[${parts.join()}]` : `{${parts.join()}}`;
}

/** Converts an object into the primitive, array or plain object that `jsonLine` prints for it. */
function closestForm(value: object): unknown {
  // `kind` is the name within a tag such as `[object Map]`.
  const kind = objectTagOf(value);
  if (value instanceof Error) return plainError(value);
  if (kind === 'Object' || kind === 'Array') return value;
  // For an invalid date, `toJSON` returns null, so it is printed as "Invalid Date".
  if (value instanceof Date) return value.toJSON() ?? String(value);
  if (value instanceof RegExp) return String(value);
  if (types.isBoxedPrimitive(value)) return value.valueOf();
  const bytes = bytesOf(value);
  if (bytes) return bytes.toString('base64');
  // This covers maps, sets and the other typed arrays.
  if (Symbol.iterator in value) return [...(value as Iterable<unknown>)];
  throw new TypeError(`it contains a ${kind}`);
}

/** A `Buffer` that a worker returns arrives as a `Uint8Array`. */
function bytesOf(value: unknown): Buffer | undefined {
  if (types.isAnyArrayBuffer(value)) return Buffer.from(value);
  if (!(value instanceof Uint8Array || value instanceof DataView)) return undefined;
  return asBuffer(value);
}

/** Returns a `Buffer` on the same memory. */
const asBuffer = (view: ArrayBufferView): Buffer => Buffer.from(view.buffer, view.byteOffset, view.byteLength);
