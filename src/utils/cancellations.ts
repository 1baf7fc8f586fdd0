// Tells, inside a worker, the rejections that a cancelled task has caused from those of work that has failed.

import { isAbortError } from './abort-signals.js';
import { isObject } from './is-object.js';

const reasons = /* @__PURE__ */ new WeakSet<object>();
/** Only the type of a primitive is kept, because a service may give each cancellation a string of its own. */
const primitiveTypes = /* @__PURE__ */ new Set<string>();

/** Records the reason with which a task of this worker was cancelled. */
export function noteCancellation(reason: unknown): void {
  if (isObject(reason)) reasons.add(reason);
  else primitiveTypes.add(typeof reason);
}

/** Whether this is an `AbortError` or the reason of a cancellation, or has one as its `cause`. */
export function isCancellation(thrown: unknown): boolean {
  if (!isObject(thrown)) return primitiveTypes.has(typeof thrown);
  return [thrown, (thrown as Error).cause as object].some((each) => reasons.has(each) || isAbortError(each));
}
