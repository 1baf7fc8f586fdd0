import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { originalError } from '../../../base/errors/original-error.js';

/**
 * A value as one line of JSON. What JSON does not know and would drop is written in the closest form: a map as its
 * entries, a set as its values, a bigint as its digits, an error with its message.
 *
 * @throws TypeError: the value contains itself.
 */
export function jsonLine(value: unknown): string {
  try {
    const text = JSON.stringify(value);
    // A map, a set and an error look like this. All other values pass without a look at each of their parts.
    if (text !== undefined && !text.includes('{}')) return text;
  } catch {
    // A bigint, or a circle: the second try tells.
  }
  return JSON.stringify(value, asPlainValue) ?? 'null';
}

/** Text as it is, and any other value as one line of JSON. */
export const plainLine = (value: unknown): string => (typeof value === 'string' ? value : jsonLine(value));

function asPlainValue(_name: string, value: unknown): unknown {
  if (value instanceof Map) return [...value.entries()];
  if (value instanceof Set) return [...value.values()];
  if (value instanceof Error) return plainError(value);
  return typeof value === 'bigint' ? String(value) : value;
}

/** An error as a plain object. For a task that its solver has failed, it is what the solver threw. */
export function plainError(error: Error): { readonly name: string; readonly message: string } {
  const thrown = originalError(error);
  if (thrown instanceof Error) return { name: thrown.name, message: thrown.message };
  return { name: 'Error', message: describeThrown(thrown) };
}
