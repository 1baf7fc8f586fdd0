import type { Serializer } from '../serialization/serializer.js';
import { errorOf, MARKER } from './threads-js-messages.js';

/** A serializer as `registerSerializer` of threads.js takes it. Each method passes on the values that it does not know. */
interface Registered {
  serialize(input: unknown, fallback: (input: unknown) => unknown): unknown;
  deserialize(message: unknown, fallback: (message: unknown) => unknown): unknown;
}

/** All serializers of the main thread, joined. */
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

/** Stands for the serializers of threads.js where the pool cannot find them: in pages and bundles. */
export const registeredSerializers: Serializers = {
  serialize: (input) => registered.serialize(input),
  deserialize: (message) => registered.deserialize(message),
};

/** Adds a serializer to `registeredSerializers`. It is asked before the earlier ones. */
export function addSerializer(serializer: Registered): void {
  const { serialize, deserialize } = registered;
  registered = {
    serialize: (input) => serializer.serialize(input, serialize),
    deserialize: (message) => serializer.deserialize(message, deserialize),
  };
}

/** A serializer as a pool uses it. */
export interface PoolSerializer extends Serializer {
  /** Whether `decode` also gets each thrown value that is no error. */
  readonly isThreadsJs?: true;
}

/** Does to arguments and results what the main thread of threads.js does: it unwraps `Transfer`, and applies the serializers. */
export function threadsJsSerializer(
  { serialize, deserialize }: Serializers,
  spread: boolean | undefined,
): PoolSerializer {
  const argument = (value: unknown): unknown => serialize(unwrapped(value));
  return {
    isThreadsJs: true,
    encode(task) {
      if (!spread || !Array.isArray(task)) return argument(task);
      const made = task.map(argument);
      // A new list would be copied once more.
      return made.every((each, at) => each === task[at]) ? task : made;
    },
    decode: deserialize,
  };
}

function unwrapped(value: unknown): unknown {
  const { send, transferables } = (value ?? {}) as { send?: unknown; transferables?: unknown };
  return Array.isArray(transferables) && Object.keys(value as object).join() === 'send,transferables' ? send : value;
}
