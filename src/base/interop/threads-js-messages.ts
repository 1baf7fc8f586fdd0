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

/** Marks an error that threads.js has serialized. */
export const MARKER = '$$error';

/** Restores an error that threads.js has serialized. Any other value is returned as it is. */
export function errorOf(value: unknown): unknown {
  if ((value as { __error_marker?: unknown } | undefined)?.__error_marker !== MARKER) return value;
  const { __error_marker, ...fields } = value as Record<string, unknown>;
  return Object.assign(new Error(), fields);
}
