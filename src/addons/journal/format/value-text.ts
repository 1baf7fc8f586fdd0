import { stringify, unflatten } from 'devalue';
import { decodeError } from '../../../base/wire/decode-error.js';
import { encodeError } from '../../../base/wire/encode-error.js';
import type { EncodedError } from '../../../base/wire/worker-frames.js';

/** The only property of an object that stands for a value which JSON cannot hold. */
const ENCODED = 'devalue';

/** Deeper values are encoded, because a cycle has no end. */
const MAX_DEPTH = 24;

/**
 * Writes a value as JSON. Values that JSON cannot hold, such as `undefined`, dates, maps, bytes and cycles, become
 * `{"devalue": […]}`, in the form of the package devalue.
 *
 * @throws Error: the value cannot be written, for example because it is a shared buffer
 */
export function toText(value: unknown): string {
  switch (typeof value) {
    case 'number':
      if (Number.isFinite(value) && !Object.is(value, -0)) return String(value);
      break;
    case 'string':
      return JSON.stringify(value);
    case 'boolean':
      return String(value);
    case 'object':
      if (fitsJson(value, MAX_DEPTH) && !isEncoded(value)) return JSON.stringify(value);
  }
  return `{"${ENCODED}":${encode(value)}}`;
}

/** Restores a value from the parsed text of `toText`. */
export const fromText = (parsed: unknown): unknown =>
  isEncoded(parsed) ? unflatten(parsed[ENCODED] as never, { Error: (e: EncodedError) => decodeError(e) }) : parsed;

function encode(value: unknown): string {
  const reducers = { Error: (each: unknown) => each instanceof Error && encodeError(each) };
  try {
    return stringify(value, reducers);
  } catch {
    // An instance of a class is written as a worker gets it.
    return stringify(structuredClone(value), reducers);
  }
}

const isEncoded = (value: unknown): value is { readonly [ENCODED]: unknown } =>
  typeof value === 'object' && value !== null && ENCODED in value && Object.keys(value).length === 1;

/** Whether JSON gives the same value back. */
function fitsJson(value: unknown, depth: number): boolean {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return true;
    case 'number':
      return Number.isFinite(value) && !Object.is(value, -0);
    case 'object':
      break;
    default:
      return false;
  }
  if (value === null) return true;
  if (depth === 0) return false;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (!fitsJson(value[i], depth - 1)) return false;
    // A match of a regular expression has names beside its elements.
    return value.length > 1000 || Object.keys(value).length === value.length;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const key in value) if (!fitsJson((value as Record<string, unknown>)[key], depth - 1)) return false;
  return true;
}
