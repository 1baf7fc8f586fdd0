// Compares the fields of outcomes, dead letters and errors with what the solver has recorded.
import { deepStrictEqual, ok, strictEqual } from 'node:assert';
import { type FailedAttempt, PoolClosedError, TaskError, TaskTimeoutError, WorkerLostError } from 'rearguard';
import { ABORTED, type ClientTrace } from './client.js';
import type { Job } from './scenario.js';
import type { Trace } from './simulate.js';

/** The id of a job begins with the positions of its client and of its first ancestor. */
const indexOf = ({ id }: Job): number => Number(id.split('.')[1]);

/** It runs for every task of every scenario, so it uses Node's assertions, which are cheaper than `expect`. */
export function expectReports(
  trace: Trace,
  { client, pulled, failed, outcomes, letters, abortedAt }: ClientTrace,
): void {
  const executionsOf = ({ id }: Job) => trace.executions.filter(({ job }) => job.id === id);
  // A task may have been sent to a worker that was lost, and an attempt may time out before its delayed message arrives.
  const isReliable = trace.scenario.faults.every((fault) => fault.do === 'duplicate');
  // Otherwise, the run time is the average of a batch.
  const isTimed = client.api === 'onOutcome' || client.timeout !== undefined;

  function expectFailedAttempt(task: Job, { attempt, error, workerId, runTime }: FailedAttempt): void {
    ok(error instanceof TaskError);
    strictEqual(error.task, task);
    strictEqual(error.attempts, attempt);
    if (error instanceof WorkerLostError) return;
    const execution = executionsOf(task).findLast((each) => each.attempt === attempt);
    if (error instanceof TaskTimeoutError) {
      strictEqual(error.timeout, client.timeout);
      if (isReliable) strictEqual(workerId, execution?.worker);
    } else {
      strictEqual(String(error.cause), `Error: ${task.id} failed`);
      strictEqual(workerId, execution?.worker);
      if (isTimed && task.parts === undefined) strictEqual(runTime, task.ms);
    }
  }

  for (const { id, error } of failed) strictEqual((error.task as Job).id, id);

  for (const { task, index, error, attempts, history } of letters) {
    strictEqual(index, indexOf(task));
    strictEqual(history.at(-1)?.error, error);
    strictEqual(history.at(-1)?.attempt, attempts);
    // An attempt that asks for a delay has not failed.
    if (!task.retryAfter)
      deepStrictEqual(
        history.map(({ attempt }) => attempt - 1),
        [...Array(attempts).keys()],
      );
    for (const failure of history) expectFailedAttempt(task, failure);
  }

  for (const outcome of outcomes) {
    const { task, index, attempts, workerId, waitTime, runTime } = outcome;
    const last = executionsOf(task).at(-1);
    if (outcome.status === 'cancelled') {
      const { reason } = outcome;
      const isShutdown = reason instanceof PoolClosedError || String(reason) === 'AbortError: the pool was terminated';
      ok(reason === ABORTED ? abortedAt !== undefined : isShutdown, `the reason of ${task.id} is ${reason}`);
      deepStrictEqual({ workerId, runTime }, { workerId: undefined, runTime: 0 });
      if (index !== -1 || last) strictEqual(index, indexOf(task));
      continue;
    }
    strictEqual(index, indexOf(task));
    if (outcome.status === 'failed') {
      expectFailedAttempt(task, { attempt: attempts, error: outcome.error, workerId: Number(workerId), runTime });
    } else {
      deepStrictEqual(
        { attempts, workerId, runTime },
        { attempts: last?.attempt, workerId: last?.worker, runTime: task.ms },
      );
      const longest = Number(last?.startedAt) - Number(pulled[index]?.at);
      ok(waitTime >= 0 && waitTime <= longest, `${task.id} has waited for ${waitTime} of ${longest} ms`);
    }
  }
}
