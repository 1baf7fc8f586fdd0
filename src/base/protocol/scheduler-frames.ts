import { isPacked, unpackAll } from '#codec';
import type { EncodedError, Sample } from './worker-frames.js';

/** A frame from the main thread to a scheduler thread. */
export type SchedulerDownFrame =
  /** Requests `count` more tasks. */
  | { readonly type: 'request'; readonly count: number }
  /** Ends the requests: the thread must release the scheduler and end. */
  | { readonly type: 'close' }
  /** Ends the thread at once, without releasing the scheduler. */
  | { readonly type: 'exit' };

/** A frame from a scheduler thread to the main thread. */
export type SchedulerUpFrame =
  /** The scheduler has started and waits for a request. */
  | { readonly type: 'ready'; readonly sample?: Sample }
  /** Tasks in order, never more than the open requests. */
  | { readonly type: 'tasks'; readonly values: unknown[] }
  /** The scheduler has finished, or failed with `error`. The thread then ends by itself. */
  | { readonly type: 'ended'; readonly error: EncodedError | undefined }
  /** The scheduler was released after `close`; `error` is set if that failed. The thread then ends by itself. */
  | { readonly type: 'released'; readonly error: EncodedError | undefined };

/** Decodes a message from a scheduler thread. Tasks are serialized, whereas other frames are posted unchanged. */
export const readSchedulerFrame = (message: unknown): SchedulerUpFrame =>
  isPacked(message) ? { type: 'tasks', values: unpackAll(message) } : (message as SchedulerUpFrame);
