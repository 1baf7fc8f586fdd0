// The interface of a custom serializer, and the functions that apply one if it is given.

import { hasMethod, isThenable } from '../../utils/properties.js';

/**
 * Converts values on their way between threads, for example to preserve instances of your classes. A `Packr` from
 * msgpackr is a serializer. See `PoolOptions.serializer`.
 *
 * `encode` and `decode` are called as methods, and never with `undefined`. They must accept any plain data, and keep no
 * state between values. They must also be synchronous: if one returns a promise, the task fails.
 */
export interface Serializer {
  /**
   * Encodes a value as bytes, a string or any other cloneable value. Bytes are copied immediately, so the buffer may be
   * reused.
   */
  encode(value: unknown): unknown;
  /** Decodes a value. `data` is a copy of what `encode` returned, so the decoded value may keep a reference to it. */
  decode(data: unknown): unknown;
}

export const encodeWith = (serializer: Serializer | undefined, value: unknown): unknown =>
  serializer && value !== undefined ? assertNotPromise(serializer.encode(value)) : value;

export const decodeWith = (serializer: Serializer | undefined, data: unknown): unknown =>
  serializer && data !== undefined ? assertNotPromise(serializer.decode(data)) : data;

export const isSerializer = (given: unknown): given is Serializer =>
  hasMethod(given, 'encode') && hasMethod(given, 'decode');

/** A promise would be mistaken for the value, and its unhandled rejection would crash the process. */
export function assertNotPromise<T>(value: T, option = 'serializer'): T {
  if (!isThenable(value)) return value;
  value.then(undefined, () => undefined);
  throw new TypeError(`${option} must be synchronous, got a promise`);
}

/** Copies bytes that the encoder may overwrite later. `Buffer.prototype.slice` would not make a copy. */
export const keptBytes = (data: unknown): unknown =>
  ArrayBuffer.isView(data) && 'length' in data ? Uint8Array.prototype.slice.call(data) : data;
