/** Returns undefined if `action` throws: a file or a package is missing, or this process may not read it. */
export function attempt<V>(action: () => V): V | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
