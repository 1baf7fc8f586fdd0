import type { Serializer } from '../serialization/serializer.js';
import { errorOf, MARKER } from './threads-js-messages.js';

/** A serializer as `registerSerializer` of threads.js takes it. Each method passes on the values that it does not know. */
interface Registered {
  serialize(input: unknown, fallback: (input: unknown) => unknown): unknown;
  deserialize(message: unknown, fallback: (message: unknown) => unknown): unknown;
}

/** The combined serializers of the main thread. */
export interface Serializers {
  serialize(input: unknown): unknown;
  deserialize(message: unknown): unknown;
}

/** What threads.js does if no serializer is registered. */
const defaultSerializers: Serializers = {
  serialize: (input) =>
    input instanceof Error
      ? { __error_marker: MARKER, name: input.name, message: input.message, stack: input.stack }
      : input,
  deserialize: errorOf,
};

let registered = defaultSerializers;

/** Replaces the serializer registry of threads.js where the pool cannot access it, as in browsers and bundles. */
export const registeredSerializers: Serializers = {
  serialize: (input) => registered.serialize(input),
  deserialize: (message) => registered.deserialize(message),
};

/** Adds a serializer to `registeredSerializers`. It takes precedence over the earlier ones. */
export function addSerializer(serializer: Registered): void {
  const { serialize, deserialize } = registered;
  registered = {
    serialize: (input) => serializer.serialize(input, serialize),
    deserialize: (message) => serializer.deserialize(message, deserialize),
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
  const argument = (value: unknown): unknown => serialize(unwrapped(value));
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

function unwrapped(value: unknown): unknown {
  const { send, transferables } = (value ?? {}) as { send?: unknown; transferables?: unknown };
  return Array.isArray(transferables) && Object.keys(value as object).join() === 'send,transferables' ? send : value;
}
