// The messages of threads.js, and the arguments and errors in them.

import { describeType } from '../../utils/describe.js';

/** A message of a worker of threads.js 1.x, or any other object that a worker posts. */
export interface ThreadsJsMessage {
  readonly type?: 'init' | 'running' | 'result' | 'error' | 'uncaughtError';
  /** Present in `init` messages. `methods` is absent if a single function is exposed. */
  readonly exposed?: { readonly methods?: readonly string[] };
  /** The number of the call. */
  readonly uid?: number;
  readonly resultType?: 'promise' | 'observable';
  readonly payload?: unknown;
  /** The call has ended. An Observable says that in a message without a payload. */
  readonly complete?: true;
  readonly error?: unknown;
}

/** @throws TypeError: the task is not an array, as `spreadArgs` requires */
export function argumentsOf(task: unknown): readonly unknown[] {
  if (Array.isArray(task)) return task;
  throw new TypeError(`with spreadArgs, a task must be an array of arguments: got ${describeType(task)}`);
}

/** Whether a message says that rearguard has called `expose` in the worker. */
export const isOwnExposeMessage = (data: unknown): boolean => exposedIn(data)?.methods?.[0] === 'rearguardSend';

/** Whether a message says that the application has called `expose` in the worker. */
export const isExposeMessage = (data: unknown): boolean => exposedIn(data) !== undefined && !isOwnExposeMessage(data);

/** Marks an error that threads.js has serialized. */
export const ERROR_MARKER = '$$error';

/** Restores an error that threads.js has serialized. Any other value is returned as it is. */
export function restoreError(value: unknown): unknown {
  if ((value as { __error_marker?: unknown } | undefined)?.__error_marker !== ERROR_MARKER) return value;
  const { __error_marker, ...fields } = value as Record<string, unknown>;
  return Object.assign(new Error(), fields);
}

const exposedIn = (data: unknown): ThreadsJsMessage['exposed'] =>
  (data as ThreadsJsMessage | undefined)?.type === 'init' ? (data as ThreadsJsMessage).exposed : undefined;
