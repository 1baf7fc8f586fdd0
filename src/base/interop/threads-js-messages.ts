/** A message of a worker of threads.js 1.x, or any other object that a worker posts. */
export interface ThreadsJsMessage {
  readonly type?: 'init' | 'running' | 'result' | 'error' | 'uncaughtError';
  /** Of `init`. It has no `methods` if one function is exposed. */
  readonly exposed?: { readonly methods?: readonly string[] };
  /** The number of the call. */
  readonly uid?: number;
  readonly resultType?: 'promise' | 'observable';
  readonly payload?: unknown;
  /** The call has ended. An Observable says that in a message without a payload. */
  readonly complete?: true;
  readonly error?: unknown;
}

/** Whether a message says that the worker has called `expose`. */
export const isExposeMessage = (data: unknown): boolean =>
  (data as ThreadsJsMessage | undefined)?.type === 'init' && (data as ThreadsJsMessage).exposed !== undefined;

const MARKER = '$$error';

/** Restores an error that threads.js has serialized. Any other value is returned as it is. */
export function errorOf(value: unknown): unknown {
  if ((value as { __error_marker?: unknown } | undefined)?.__error_marker !== MARKER) return value;
  const { __error_marker, ...fields } = value as Record<string, unknown>;
  return Object.assign(new Error(), fields);
}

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

let registered: Serializers = {
  serialize: (input) =>
    input instanceof Error
      ? { __error_marker: MARKER, name: input.name, message: input.message, stack: input.stack }
      : input,
  deserialize: errorOf,
};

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
