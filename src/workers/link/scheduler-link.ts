import type { SchedulerUpFrame } from '../../base/protocol/scheduler-frames.js';

/** The main-thread end of a scheduler that runs in its own thread. */
export interface SchedulerThread {
  request(count: number): void;
  /**
   * Tells the thread to release its scheduler and to exit. It is terminated, with a warning, if it is not gone after
   * `stopTimeout`. Call this once at most, and not after the scheduler has ended by itself.
   */
  close(): void;
}

/** What the thread reports, in the order in which it happened. */
export interface SchedulerThreadEvents {
  frame(frame: SchedulerUpFrame): void;
  /**
   * The thread is gone. `reason` and `cause` say why, if it was not told to exit. All frames that it had sent were
   * reported before. Nothing follows.
   */
  gone(reason: string, cause: unknown): void;
}
