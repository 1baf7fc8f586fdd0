// Applies serializers that were written for threads.js to the tasks and results of a threads.js worker.

import type { Serializer } from '../serialization/serializer.js';
import { ERROR_MARKER, restoreError } from './messages.js';
import { registered } from './register-serializer.js';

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
  /** Applies the last of the first `count` serializers, with those before it as its fallback. */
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
      // Without `spreadArgs`, the task is the only argument. With it, each element is an argument, and a task that is
      // not an array is passed on for the worker to reject.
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

/** Unwraps a value that `Transfer` of threads.js has wrapped, which is recognized by its two keys. */
function withoutTransfer(value: unknown): unknown {
  const { send, transferables } = (value ?? {}) as { send?: unknown; transferables?: unknown };
  return Array.isArray(transferables) && Object.keys(value as object).join() === 'send,transferables' ? send : value;
}
