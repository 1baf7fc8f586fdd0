// A helper for calls whose failure needs no explanation, such as reading a file that may be missing.

/** Returns what `action` returns, or `fallback` if it throws. */
export function tryOr<V>(action: () => V): V | undefined;
export function tryOr<V>(action: () => V, fallback: V): V;
export function tryOr<V>(action: () => V, fallback?: V): V | undefined {
  try {
    return action();
  } catch {
    return fallback;
  }
}
