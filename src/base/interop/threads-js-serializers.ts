import { errorOf, MARKER } from './threads-js-messages.js';

/** A serializer as `registerSerializer` of threads.js takes it. Each method passes on the values that it does not know. */
export interface Serializer {
  serialize(input: unknown, fallback: (input: unknown) => unknown): unknown;
  deserialize(message: unknown, fallback: (message: unknown) => unknown): unknown;
}

/** All serializers of the main thread, joined. */
export interface Serializers {
  serialize(input: unknown): unknown;
  deserialize(message: unknown): unknown;
}

/** What threads.js does if no serializer is registered. */
export const defaultSerializers: Serializers = {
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
export function addSerializer(serializer: Serializer): void {
  const { serialize, deserialize } = registered;
  registered = {
    serialize: (input) => serializer.serialize(input, serialize),
    deserialize: (message) => serializer.deserialize(message, deserialize),
  };
}
