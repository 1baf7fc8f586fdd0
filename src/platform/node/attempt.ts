/** Returns undefined if `look` throws: a file or a package is missing, or this process may not read it. */
export function attempt<V>(look: () => V): V | undefined {
  try {
    return look();
  } catch {
    return undefined;
  }
}
