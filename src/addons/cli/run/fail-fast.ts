// `rearguard run --fail-fast`: ends a run at its first failure, as a signal would.

import type { PoolObservable } from '../../pool-api.js';
import { drainableOf } from '../../pool-api.js';
import type { TerminalOutput } from '../output/terminal.js';

/** Worker ids start at 1. */
const NO_WORKER = 0;

export interface FailFast {
  /** Drains the pool, for a failure that it does not see. */
  stop(): void;
  /** Whether there was a failure. If it was that of the last task, the pool completes all the same. */
  hasFailed: boolean;
  /** The error of the first task that has failed in this run. */
  firstError: Error | undefined;
}

/** Drains the pool when a task fails. */
export function failFast(pool: PoolObservable<unknown>, terminal: TerminalOutput): FailFast {
  const stop = (): void => {
    state.hasFailed = true;
    // An earlier failure or a signal is already ending the run.
    if (pool.status.closing) return;
    terminal.notify('--fail-fast: stopping after the running tasks');
    // The running tasks may finish, and the waiting tasks are cancelled.
    drainableOf(pool, 'cancel').drain('--fail-fast');
  };
  const state: FailFast = { stop, hasFailed: false, firstError: undefined };
  // The pool is observed directly, because with `--ordered` a dead letter waits for all earlier tasks.
  pool.observe({
    // The pool may defer `failed`, in case a process signal explains the failure. It calls `failing` at once, so
    // stopping there keeps other tasks from starting in the meantime.
    failing: stop,
    failed(task, last) {
      // Only a new failure stops the run. A failure that the journal replays is recognised by two facts: no worker has
      // had the task in this run, yet its stored last attempt names a worker. A new failure that happens before the
      // task reaches a worker, such as a rejected id, names a worker in neither place.
      const isFromEarlierRun = task.worker === NO_WORKER && last.workerId !== NO_WORKER;
      if (isFromEarlierRun) return;
      state.firstError ??= last.error;
      stop();
    },
  });
  return state;
}
