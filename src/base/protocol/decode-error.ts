import type { EncodedError, EncodedPart } from './worker-frames.js';

/** Properties that are not enumerable on a native error. */
export const HIDDEN: readonly string[] = ['cause', 'errors'];
/** Properties that are not enumerable on a native `SuppressedError`. */
export const SUPPRESSED: readonly string[] = ['error', 'suppressed'];

/** Creates an error of the built-in class with this name, if there is one. */
export function builtIn(name: string): Error | undefined {
  const known: unknown = Reflect.get(globalThis, name);
  if (typeof known !== 'function' || !(known.prototype instanceof Error)) return undefined;
  try {
    // AggregateError requires a list as its first argument; the other classes take it as an empty message.
    return Reflect.construct(known, [[]]) as Error;
  } catch {
    return undefined;
  }
}

const define = (target: unknown, key: string, value: unknown, enumerable: boolean): boolean =>
  Reflect.defineProperty(target as object, key, { value, enumerable, configurable: true, writable: true });

function restore(part: EncodedPart): unknown {
  if (part.kind === 'value') return part.value;
  const { names, message, stack } = part;
  let error: Error | undefined;
  for (const name of names) {
    error = builtIn(name);
    if (error && error.constructor !== Error) break;
  }
  error ??= new Error();
  define(error, 'name', names[0], false);
  define(error, 'message', message, false);
  // Defining a new stack makes engines format the old one first. Assigning discards it.
  error.stack = stack;
  define(error, 'stack', stack, false);
  return error;
}

/** Returns the delay of a `RetryAfterError` in milliseconds, or undefined for any other thrown value. */
export function retryAfterDelay([thrown]: EncodedError): number | undefined {
  const ms = thrown?.kind === 'error' && thrown.fields.get('isRetryAfter') === true && thrown.fields.get('delay');
  return typeof ms === 'number' && ms >= 0 && ms < 2 ** 31 ? ms : undefined;
}

/** Restores a thrown value from the result of `encodeError`. */
export function decodeError(encoded: EncodedError): unknown {
  const values = encoded.map(restore);
  encoded.forEach((part, at) => {
    if (part.kind === 'value') return;
    const hidden = part.names.includes('SuppressedError') ? [...HIDDEN, ...SUPPRESSED] : HIDDEN;
    const set = (key: string, value: unknown): boolean => define(values[at], key, value, !hidden.includes(key));
    for (const [key, value] of part.fields) set(key, value);
    for (const [key, link] of part.links)
      set(key, typeof link === 'number' ? values[link] : link.map((each) => values[each]));
  });
  return values[0];
}
