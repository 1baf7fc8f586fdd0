import type { EncodedError } from '../base/protocol/worker-frames.js';
import type { LeaseId } from '../base/types/task.js';

/** A message of a thread about its own state. Browsers do not report that a worker has closed or what it threw, and Node alters the thrown value. */
export type Notice =
  /** The thread had an uncaught error. `isFatal` means that it exits because of it, and nothing else reports that. */
  | {
      readonly type: 'died';
      readonly error: EncodedError;
      readonly isFatal?: boolean;
      readonly running?: readonly LeaseId[] | undefined;
    }
  /** The thread closes itself. `running` are the leases (dispatched tasks) that were still running. */
  | { readonly type: 'closed'; readonly running?: readonly LeaseId[] | undefined }
  /** The file has loaded, but has not exposed a solver. */
  | { readonly type: 'no-solver'; readonly file: string; readonly reason: NoSolverReason }
  /** The file has called `exposeSolver` or `exposeScheduler`, and waits for a `StartFrame`. */
  | { readonly type: 'exposed' }
  /** The thread has taken the role that the `StartFrame` asked for. For `heapLimitMb`, see `Control.connect`. */
  | { readonly type: 'started'; readonly heapLimitMb?: number | undefined }
  | { readonly type: 'start-failed'; readonly error: EncodedError }
  /** The thread is ending, and only a native call keeps it alive. */
  | { readonly type: 'in-native-call' };

/** Wraps a notice under a key that messages of users do not have. */
export interface Envelope {
  readonly rearguard: Notice;
}

export const EXPOSED: Envelope = { rearguard: { type: 'exposed' } };

/** The notice in a message of a thread; undefined for any other message. */
export function noticeOf(data: unknown): Notice | undefined {
  return typeof data === 'object' && data !== null ? (data as Partial<Envelope>).rearguard : undefined;
}

/** Tells a Web Worker that a pool has started it. The page repeats it until the worker answers. */
export const POOL_HELLO = { rearguard: 'hail' } as const;

export const isPoolHello = (data: unknown): boolean =>
  typeof data === 'object' && data !== null && (data as { rearguard?: unknown }).rearguard === POOL_HELLO.rearguard;

/**
 * - `no-exports`: the file exports no function either, and has something pending.
 * - `timeout`: its exports are used, after a long wait for a call of `exposeSolver` or `expose`.
 * - `main-guard`: its exports are used, but it might have made that call as the main module.
 */
export type NoSolverReason = 'no-exports' | 'timeout' | 'main-guard';
