import type { RunningLease } from '../../base/protocol/shared-lease-state.js';
import type { Revoked } from '../../base/protocol/task-claims.js';
import type { DownFrame, UpFrame } from '../../base/protocol/worker-frames.js';
import type { WorkerId } from '../../base/types/task.js';
import type { TransferList } from '../../base/types/transfer-list.js';
import type { LingeringThreads } from '../../platform/platform-types.js';

/** Why a worker was lost. */
export interface Loss {
  /** A phrase such as `exited with code 3`, `ran out of memory` or `threw outside any task`. */
  readonly reason: string;
  readonly exitCode: number | undefined;
  /** The signal that ended a worker process. */
  readonly signal?: string | undefined;
  /** What the worker threw, if that is known. */
  readonly cause: unknown;
  /** True if the worker was never ready. */
  readonly atStart: boolean;
  /** It was lost before its file had loaded, so `setup` is not the reason. */
  readonly atLoad?: true;
  /** The worker was terminated because of a task that had already settled, so none of its other tasks is to blame. */
  readonly forced: boolean;
  /** A new worker would fail as well, because the pool was given something that is not a worker. */
  readonly isPermanent?: true;
  /** A message to or from the worker could not be read: any of its tasks or results may be the reason. */
  readonly isUnreadable?: true;
}

/** What a link reports, in the order in which it happened. */
export interface LinkEvents {
  /** A frame arrived. */
  frame(frame: UpFrame): void;
  /** The worker was lost. All frames that it had sent were reported before. Nothing follows. */
  lost(loss: Loss): void;
  /** The worker has stopped as requested, and its thread has exited. This is the last event. */
  exited(): void;
}

/**
 * The main thread's connection to one worker. A _frame_ is a message on it, and a _lease_ identifies a task that was
 * dispatched over it.
 */
export interface Link {
  readonly id: WorkerId;
  /**
   * Sends a frame. Throws, and sends nothing, if a value in it cannot be cloned. An `abort`, or a `stop` with one, is
   * also written into the shared lease block, so that a solver that blocks its thread can see it.
   *
   * @returns the serialized size of a frame of tasks, including transferred buffers; 0 for other frames
   */
  send(frame: DownFrame, transfer?: TransferList): number;
  /**
   * Asks the worker to exit, then terminates it. Resolves when it is gone. `exited` follows, not `lost`. Idempotent.
   */
  terminate(): Promise<void>;
  /** Sets whether the worker keeps the process alive. At first it does. */
  keepProcessAlive(keepsProcessAlive: boolean): void;
  /**
   * Recalls up to `count` unstarted tasks, the last ones first, and returns their leases. When the worker notices, it
   * sends a `returned` frame with any tasks that it was just about to start.
   *
   * Returns undefined if the worker has to be asked instead. A `returned` frame then follows, unless the worker is
   * lost.
   */
  revokeUnstarted(count: number): Revoked | undefined;
  /**
   * Reports the outcomes that have been buffered in the worker since the previous call. Absent if the worker buffers
   * none, or if they cannot be read from this thread.
   */
  collect?: (() => void) | undefined;
  /** Returns the leases that the worker is running, or undefined if they are unknown. */
  running(): readonly RunningLease[] | undefined;
}

/** Starts a worker and its link. The link reports to `events`, but never before this function has returned. */
export interface OpenLink {
  (id: WorkerId, events: LinkEvents): Link;
  /** The workers that were reported as gone, but still run a native call. */
  readonly lingering?: Omit<LingeringThreads, 'endingOf'> | undefined;
}
