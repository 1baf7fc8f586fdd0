import { isThenable } from '../interop/is-thenable.js';

/**
 * Turns values into something that can travel, and back: see `PoolOptions.serializer`. A `Packr` of msgpackr is one. Both
 * functions are synchronous, and are called as methods. They must take any plain data, and keep no state between
 * values. `undefined` is not passed to them. A promise from either fails that task.
 */
export interface Serializer {
  /** Returns bytes, a text, or anything else that can be cloned. Bytes are copied at once, so it may reuse them. */
  encode(value: unknown): unknown;
  /** Returns the value. `data` is a copy of what `encode` has returned. The value may keep it. */
  decode(data: unknown): unknown;
}

export const isSerializer = (given: unknown): given is Serializer =>
  typeof Object(given).encode === 'function' && typeof Object(given).decode === 'function';

/** A promise would be taken for the value, and its rejection would end the process. */
export function assertNotPromise<T>(value: T, option = 'serializer'): T {
  if (!isThenable(value)) return value;
  value.then(undefined, () => undefined);
  throw new TypeError(`${option} must be synchronous, got a promise`);
}

export const encodeWith = (serializer: Serializer | undefined, value: unknown): unknown =>
  serializer && value !== undefined ? assertNotPromise(serializer.encode(value)) : value;

export const decodeWith = (serializer: Serializer | undefined, data: unknown): unknown =>
  serializer && data !== undefined ? assertNotPromise(serializer.decode(data)) : data;

/** Copies bytes that an encoder may write over. The `slice` of a `Buffer` would not. */
export const keptBytes = (data: unknown): unknown =>
  ArrayBuffer.isView(data) && 'length' in data ? Uint8Array.prototype.slice.call(data) : data;
