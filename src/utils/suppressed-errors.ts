// If a function with `using` and its cleanup both throw, JavaScript wraps both values in a `SuppressedError`. With
// several cleanups, either value may be such an error again.

import { tryOr } from './try-or.js';

/** These errors may form a cycle. */
const MAX_UNWRAPPED = 100;

/** Returns what was thrown first, and then what each cleanup threw. Any other value is the only one in its list. */
export function thrownInOrder(thrown: unknown): unknown[] {
  let left = MAX_UNWRAPPED;
  const unwrap = (value: unknown): unknown[] =>
    isSuppression(value) && left-- > 0 ? [...unwrap(value.suppressed), ...unwrap(value.error)] : [value];
  return tryOr(() => unwrap(thrown), [thrown]);
}

/** The name also identifies a polyfill, and an error of another realm. */
const isSuppression = (thrown: unknown): thrown is SuppressedError =>
  Object(thrown).name === 'SuppressedError' && Object(thrown).suppressed !== undefined;
