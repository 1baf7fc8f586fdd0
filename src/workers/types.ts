// What the supervisor reports about a worker.

import type { MemberState } from '../quorum/quorum.js';

/** Status of one worker. */
export interface WorkerStatus {
  readonly id: number;
  /** The process id, if the worker is a process that has been started. */
  readonly pid?: number;
  readonly state: MemberState;
  /** Number of attempts that have ended, including those of tasks that were cancelled in the meantime. */
  readonly tasks: number;
  /** Milliseconds that the worker has spent running tasks. */
  readonly busyTime: number;
  /**
   * Fraction of time that the worker recently spent running tasks, from 0 to 1. Measured over about three seconds, or
   * longer if few tasks finish.
   */
  readonly utilization: number;
}
