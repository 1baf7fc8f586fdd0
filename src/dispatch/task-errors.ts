import { TaskError, TaskTimeoutError, WorkerLostError } from '../base/errors/error-classes.js';
import type { Task } from '../base/types/task.js';
import type { Loss } from '../workers/link/link.js';

/** Creates the error of a failed attempt. It names the task and keeps the value that was thrown. */
export function taskError(task: Task | undefined, cause: unknown): TaskError {
  const attempts = (task?.attempts ?? 0) + 1;
  return new TaskError(`task ${task?.index ?? '?'} failed: ${describeCause(cause)}`, task?.value, attempts, { cause });
}

/** Describes a thrown value in one line of text, whatever it is. */
function describeCause(thrown: unknown): string {
  if (thrown instanceof Error) return thrown.message ? `${thrown.name}: ${thrown.message}` : thrown.name;
  try {
    return `${typeof thrown === 'string' ? JSON.stringify(thrown) : String(thrown)} was thrown`;
  } catch {
    return 'the thrown value cannot be converted to a string';
  }
}

/** Creates the error of an attempt that exceeded its timeout. */
export function timeoutError(task: Task): TaskTimeoutError {
  const attempt = task.attempts + 1;
  const timeout = task.timeout ?? 0;
  return new TaskTimeoutError(
    `task ${task.index} ran longer than its timeout of ${timeout} ms (attempt ${attempt})`,
    task.value,
    attempt,
    timeout,
  );
}

export function workerLostError(task: Task, loss: Loss): WorkerLostError {
  const attempt = task.attempts + 1;
  const detail = task.transferList
    ? 'which cannot run again: its transferred objects were lost with the worker'
    : `crash ${task.losses}, maxCrashes is ${task.maxCrashes}`;
  return new WorkerLostError(
    `worker ${task.worker} ${loss.reason} while it ${task.transferList ? 'had' : 'ran'} task ${task.index} (attempt ${attempt}, ${detail})`,
    task.value,
    attempt,
    loss,
  );
}
