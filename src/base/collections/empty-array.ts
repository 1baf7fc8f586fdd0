/**
 * Returns an empty array that V8 does not take for an array of small integers. V8 assumes that of `[]` until something
 * else is in it, and then discards code that was compiled for the other kind: that of every function that reads a
 * queue, each time a stream begins.
 */
export function emptyArray<V>(): V[] {
  const values: (V | undefined)[] = [undefined];
  // To set the length would call the runtime.
  values.pop();
  return values as V[];
}
