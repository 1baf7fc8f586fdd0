import type { MemoryUse, UpFrame } from '../base/protocol/worker-frames.js';
import type { PackedMessage } from '../base/serialization/value-format.js';
import type { TransferList } from '../base/types/transfer-list.js';
import type { MicrotaskGate } from './microtask-gate.js';

/** What the worker runtime needs from its thread. */
export interface ThreadEnv {
  /** Sends a frame, or the content of the outbox. */
  readonly post: (message: UpFrame | PackedMessage, transfer?: TransferList) => void;
  /** Undefined if no other task can run in this thread while one waits. */
  readonly gate?: MicrotaskGate | undefined;
  /** Where `now()` began, in ms of a clock that all threads share. */
  readonly clockOrigin: number;
  /** Milliseconds, with fractions. */
  now(): number;
  /** The memory usage of this worker; undefined if the platform does not report it. */
  memory(): MemoryUse | undefined;
  /** Runs `work` after all frames that have already arrived. */
  later(work: () => void): void;
  /** Starts a timer on the clock of `now`, and returns a function that cancels it. Default: `setTimeout`. */
  readonly startTimer?: ((work: () => void, ms: number) => () => void) | undefined;
  /** Closes the port after the last frame, so that the thread can end. */
  leave(): void;
  /** Ends the thread, even if user code keeps it alive. */
  exit(): void;
}
