import type { LeaseId, Task } from '../../../base/contract/task.js';
import type { FeedView, WorkerView } from './view.js';

/** The part of the dispatch state that a gate may read. */
export interface GateState {
  readonly now: number;
  readonly concurrency: number;
  readonly feeds: { get(id: number): FeedView | undefined };
  readonly workers: ReadonlyMap<number, WorkerView>;
}

/**
 * Limits which tasks are handed out. The journal uses a gate after a crash, to find the task that killed the process.
 * Each plan calls the methods in the order in which they are listed.
 */
export interface DispatchGate {
  /** @param fail - fails a queued task; returns false if it is not queued or its consumer is too far behind */
  review(state: GateState, fail: (task: Task, cause: unknown) => boolean): void;
  /** Returns the maximum size of a batch that starts with `head`. */
  allowance(head: Task): number;
  /** Called for each batch, before it is sent. */
  leased(worker: WorkerView, first: LeaseId, tasks: readonly Task[]): void;
  /** Returns when the gate needs the next plan at the latest. */
  finish(state: GateState): number | undefined;
}
