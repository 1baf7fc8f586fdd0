// Recognizes an instance that keeps its data where structured clone cannot see it, as in private fields.

import { isObject } from '../../utils/is-object.js';
import { tryOr } from '../../utils/try-or.js';

/** Completes "a URL, which …" in the error for such an instance. */
export const ARRIVES_EMPTY = 'would arrive as an empty object: send its text or its data instead';

/** Whether `toJSON` or the iterator of an instance without fields gives something. Many rightly have no data. */
export function hasHiddenData(instance: Partial<Iterable<unknown>> & { toJSON?(): unknown }): boolean {
  const json = tryOr(() => instance.toJSON?.());
  const hasJson = isObject(json) ? Object.keys(json).length > 0 : json !== undefined && json !== null;
  return hasJson || tryOr(() => instance[Symbol.iterator]?.().next().done === false, false);
}
