// How values cross threads depends on the platform. The alias `#codec` is binary-codec.ts in Node, and clone-codec.ts in
// browsers. Both export the same names, and implement these types.

import type { LeaseId } from '../types/task.js';
import type { TransferList } from '../types/transfer-list.js';
import type { DownFrame, EncodedError, MemoryUse, UpFrame } from './worker-frames.js';

/** The main-thread side of the codec. All links of a pool share one. */
export interface PoolCodec<Memory> {
  /** Makes the message for a frame. This, or posting the message, throws if a value cannot be cloned. */
  pack(frame: DownFrame, transferred?: TransferList): unknown;
  createReader(): OutboxReader<Memory>;
}

/** Turns what one worker has put into its outbox into frames. */
export interface OutboxReader<Memory> {
  receive(message: unknown, hasMore?: boolean): UpFrame[];
  /** Returns the answers that the worker has not sent yet. Absent if the outbox has no buffer. */
  collect?(shared: Memory, isGone: boolean): UpFrame[];
}

export interface Attempt {
  readonly lease: LeaseId;
  readonly timed: boolean;
  readonly startedAt: number;
  readonly children: unknown[] | undefined;
}

export interface OutboxEnv {
  post(message: unknown, transfer?: TransferList): void;
  now(): number;
  memory(): MemoryUse | undefined;
}

/** Takes the answers of a worker, and copies each at once. The methods that settle a task return the current time. */
export interface Outbox {
  /** A getter of the value that is being copied may call back. */
  isWriting: boolean;
  /** Absent if each answer is posted at once. */
  readonly buffer?: OutboxBuffer;
  /**
   * @param isInRow - the task did not wait. If it is tiny, time may stand still, so that a later task seems to run for both.
   * @throws DOMException: `DataCloneError`, if the result cannot be cloned.
   */
  result(task: Attempt, result: unknown, isInRow: boolean): number;
  /** Adds the successful end of a task that has already given all its results. */
  end(task: Attempt): number;
  failure(task: Attempt, error: EncodedError): number;
  /** Adds one of several results. Throws like `result`. */
  part(lease: LeaseId, index: number, result: unknown): void;
  /** Sends a snapshot of what a task has reported, after all that waits. `version` is from `deferProgress`. */
  progress(lease: LeaseId, value: unknown, version?: number): void;
}

/** The answers that wait to share a message. */
export interface OutboxBuffer {
  /** Printed output is on its way. The next entry must follow it in a message, because shared memory would be faster. */
  followsOutput: boolean;
  /** Leaves a throttled report where the link finds it if the task blocks this thread. Returns its version, or 0. */
  deferProgress(lease: LeaseId, value: unknown): number;
  /** Lets the link see what waits. Call this before code of the user runs. A lease file must be saved afterwards. */
  publish(): void;
  /** Sends what waits. Returns the time. */
  flush(): number;
  /** Like `flush`, without the cost of reading the clock. */
  send(): void;
}

/** Copies the tasks of a scheduler thread, and posts them in batches. */
export interface TaskWriter {
  /** @throws DOMException: `DataCloneError`, if the task cannot be cloned. */
  write(task: unknown, transferred?: TransferList): void;
  flush(): void;
}
