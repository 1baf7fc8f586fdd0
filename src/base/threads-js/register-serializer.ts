// The list of serializers that were written for threads.js. `serializers.ts` applies them.

/** A serializer in the form that threads.js uses. Each method passes the values that it does not know to `fallback`. */
export interface ThreadsJsSerializer {
  /** Converts an argument of a call into a value that can be cloned. Its result is not awaited. */
  serialize(input: unknown, fallback: (input: unknown) => unknown): unknown;
  /** Restores a result, or a thrown value that is not an `Error`. Its result is not awaited. */
  deserialize(message: unknown, fallback: (message: unknown) => unknown): unknown;
}

export const registered: ThreadsJsSerializer[] = [];

/**
 * Registers a serializer for workers that were written for threads.js. Call it on the main thread. It applies to all
 * pools whose worker file calls the `expose` function of threads.js. A later serializer takes precedence over an
 * earlier one.
 *
 * In Node, pools also use the serializers that you have registered with threads.js itself. In a browser or a bundle,
 * pools cannot see those, so import this function instead. The worker file stays unchanged.
 *
 * @param serializer - `serialize` receives each argument. `deserialize` receives each result, and each thrown value
 *   that is not an `Error`. Neither is called for nested values. The worker must also register the serializer, with
 *   `threads/worker`.
 * @example
 * The file `serializer.worker.js`:
 * {@includeCode ../../../examples/values/serializer.worker.js}
 * The main file:
 * {@includeCode ../../../examples/values/serializer.ts}
 * {@includeCode ../../../examples/values/serializer.out}
 */
export function registerSerializer(serializer: ThreadsJsSerializer): void {
  registered.push(serializer);
}
