// A task is copied only when it is sent, but a caller may refill its object for the next call. So a call that has to wait
// keeps a copy of a _flat record_: a small plain object whose fields are all primitives.
//
// Nothing else is copied. A partial copy would separate objects that refer to each other, and a whole one would repeat
// a large value that many calls share.

import { isPlain, isUntagged } from '../base/serialization/object-graph.js';
import { isProxy } from '../base/serialization/value-format.js';
import { isObject } from '../utils/is-object.js';

/** A larger record is a table. */
const MAX_FIELDS = 256;

type Fields = Record<string, unknown>;

/** Returns a copy of a flat record, and undefined for any other value. */
export function copyIfFlat(value: unknown): object | undefined {
  // A proxy cannot be sent, and its copy must not hide that.
  if (!isObject(value) || isProxy?.(value)) return undefined;
  try {
    if (!isPlain(value) || !isUntagged(value)) return undefined;
    if (Object.keys(value).length > MAX_FIELDS) return undefined;
    const copy: Fields = { ...value };
    for (const key in copy) {
      if (isObject(copy[key])) return undefined;
    }
    return copy;
  } catch {
    // A getter has thrown. Sending the task reports that.
    return undefined;
  }
}

/** Whether a record still has the values of its copy. */
export const isUnchanged = (record: unknown, copy: object): boolean =>
  Object.entries(copy).every(([key, value]) => Object.is(value, (record as Fields)[key]));
