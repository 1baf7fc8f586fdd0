// Applies serializers that were written for threads.js to the tasks and results of a threads.js worker.

import type { Serializer } from '../protocol/serializer.js';
import { ERROR_MARKER, restoreError } from './foreign-worker.js';

/** A serializer in the form that threads.js uses. Each method passes the values that it does not know to `fallback`. */
export interface ThreadsJsSerializer {
  /** Converts an argument of a call into a value that can be cloned. */
  serialize(input: unknown, fallback: (input: unknown) => unknown): unknown;
  /** Restores a result, or a thrown value that is not an `Error`. */
  deserialize(message: unknown, fallback: (message: unknown) => unknown): unknown;
}

const registered: ThreadsJsSerializer[] = [];

/**
 * Registers a serializer on the main thread, for all pools whose worker calls `expose` of threads.js. A later
 * serializer takes precedence over an earlier one.
 *
 * In Node, pools also use the serializers that were given to `registerSerializer` of threads.js itself. In a browser or
 * a bundle they cannot access those, so import this function instead. The worker file stays unchanged.
 *
 * @param serializer - `serialize` receives each argument, and `deserialize` receives each result and each thrown value
 *   that is not an `Error`. Nested values are not passed to it. The worker must also register it, with
 *   `threads/worker`.
 * @example
 * The file `serializer.worker.js`:
 * {@includeCode ../../docs/assets/snippets/guides/serializer.worker.js}
 * The main file:
 * {@includeCode ../../docs/assets/snippets/guides/serializer.ts}
 * {@includeCode ../../docs/assets/snippets/guides/serializer.out}
 */
export function registerSerializer(serializer: ThreadsJsSerializer): void {
  registered.push(serializer);
}

/** The combined serializers of the main thread. */
export interface Serializers {
  serialize(input: unknown): unknown;
  deserialize(message: unknown): unknown;
}

/**
 * Combines the serializers of `registerSerializer`, including those that are registered later.
 *
 * @param ownOfThreadsJs - returns the serializers that were registered with threads.js itself, which come last
 */
export function registeredSerializers(ownOfThreadsJs?: () => Serializers | undefined): Serializers {
  const convert = (method: keyof Serializers, value: unknown, count: number): unknown => {
    const serializer = count > 0 ? registered[count - 1] : undefined;
    if (!serializer) return (ownOfThreadsJs?.() ?? defaultSerializers)[method](value);
    return serializer[method](value, (unknown) => convert(method, unknown, count - 1));
  };
  return {
    serialize: (input) => convert('serialize', input, registered.length),
    deserialize: (message) => convert('deserialize', message, registered.length),
  };
}

/** A serializer as a pool uses it. */
export interface PoolSerializer extends Serializer {
  /** Whether `decode` is also applied to thrown values that are not errors. */
  readonly isThreadsJs?: true;
}

/**
 * Processes arguments and results as threads.js does on the main thread: unwraps `Transfer` and applies the
 * serializers.
 */
export function threadsJsSerializer(
  { serialize, deserialize }: Serializers,
  spread: boolean | undefined,
): PoolSerializer {
  const argument = (value: unknown): unknown => serialize(withoutTransfer(value));
  return {
    isThreadsJs: true,
    encode(task) {
      if (!spread || !Array.isArray(task)) return argument(task);
      const created = task.map(argument);
      // Return the original array if nothing has changed, because a new one would be copied again.
      return created.every((each, at) => each === task[at]) ? task : created;
    },
    decode: deserialize,
  };
}

/** What threads.js does if no serializer is registered. */
const defaultSerializers: Serializers = {
  serialize: (input) =>
    input instanceof Error
      ? { __error_marker: ERROR_MARKER, name: input.name, message: input.message, stack: input.stack }
      : input,
  deserialize: restoreError,
};

function withoutTransfer(value: unknown): unknown {
  const { send, transferables } = (value ?? {}) as { send?: unknown; transferables?: unknown };
  return Array.isArray(transferables) && Object.keys(value as object).join() === 'send,transferables' ? send : value;
}
