import type { FailedAttempt, Outcome } from '../base/contract/outcome.js';
import type { Task } from '../base/contract/task.js';

/** A result, or the end of a task, on its way through the user's functions. */
export interface Delivery {
  readonly task: Task;
  /** `result` is the last or only one of its task, and `part` an earlier one. `end`: the task has ended without one. */
  readonly kind: 'result' | 'part' | 'end' | 'failure';
  /** The result, or the last attempt of a task that has failed. */
  readonly value: unknown;
  readonly worker: number | undefined;
  readonly ranMs: number;
  /** What is emitted. */
  processed: unknown;
  /** `processResult` or `deadLetters` has got it. */
  isHandled: boolean;
  /** Set if its task counts as cancelled, whatever the worker has answered. */
  cancelled: { readonly reason: unknown } | undefined;
  /** Tells a journal that the consumer has it. */
  taken: (() => void) | undefined;
}

export const delivery = (
  task: Task,
  kind: Delivery['kind'],
  value: unknown,
  worker: number | undefined,
  ranMs: number,
): Delivery => ({
  task,
  kind,
  value,
  worker,
  ranMs,
  processed: value,
  isHandled: false,
  cancelled: undefined,
  taken: undefined,
});

type AnyOutcome = Outcome<unknown, unknown>;
type Facts = Pick<Task, 'value' | 'index' | 'attempts' | 'leasedAt' | 'queuedAt'>;

export const doneOutcome = (task: Task, value: unknown, worker: number | undefined, ranMs: number): AnyOutcome => ({
  status: 'done',
  value,
  ...facts(task, task.attempts + 1, worker, ranMs),
});

export const failedOutcome = (task: Task, last: FailedAttempt): AnyOutcome => ({
  status: 'failed',
  error: last.error as (AnyOutcome & { status: 'failed' })['error'],
  ...facts(task, task.attempts, last.workerId, last.ranMs),
});

export const cancelledOutcome = (task: Facts, reason: unknown): AnyOutcome => ({
  status: 'cancelled',
  reason,
  ...facts(task, task.attempts, undefined, 0),
});

function facts(task: Facts, attempts: number, workerId: number | undefined, ranMs: number) {
  const queuedMs = task.leasedAt === 0 ? 0 : task.leasedAt - task.queuedAt;
  return { task: task.value, index: task.index, attempts, workerId, queuedMs, ranMs };
}

/** Returns the running time of one task of a batch. */
export const timeAt = (times: readonly number[] | number, at: number): number =>
  typeof times === 'number' ? times : (times[at] as number);
