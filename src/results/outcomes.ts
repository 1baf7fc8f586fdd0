import type { FailedAttempt, Outcome } from '../base/types/outcome.js';
import type { Task } from '../base/types/task.js';
import type { RunTimes } from './result-sink.js';

export type AnyOutcome = Outcome<unknown, unknown>;
type TaskFields = Pick<Task, 'value' | 'index' | 'attempts' | 'leasedAt' | 'queuedAt'>;

export const doneOutcome = (task: Task, value: unknown, worker: number | undefined, runTime: number): AnyOutcome => ({
  status: 'done',
  value,
  ...facts(task, task.attempts + 1, worker, runTime),
});

export const failedOutcome = (task: Task, last: FailedAttempt): AnyOutcome => ({
  status: 'failed',
  error: last.error as (AnyOutcome & { status: 'failed' })['error'],
  ...facts(task, task.attempts, last.workerId, last.runTime),
});

export const cancelledOutcome = (task: TaskFields, reason: unknown): AnyOutcome => ({
  status: 'cancelled',
  reason,
  ...facts(task, task.attempts, undefined, 0),
});

function facts(task: TaskFields, attempts: number, workerId: number | undefined, runTime: number) {
  const waitTime = task.leasedAt === 0 ? 0 : task.leasedAt - task.queuedAt;
  return { task: task.value, index: task.index, attempts, workerId, waitTime, runTime };
}

/** Returns the run time of one task of a batch. */
export const timeAt = (times: RunTimes, at: number): number =>
  typeof times === 'number' ? times : (times[at] as number);
