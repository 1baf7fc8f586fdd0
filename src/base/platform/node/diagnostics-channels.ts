// Publishes the events of pools on `node:diagnostics_channel`, for monitoring tools.

import { type Channel, channel } from 'node:diagnostics_channel';
import { isResent, type PoolListener } from '../../../pool-listener.js';
import type { FailedAttempt, StreamId, Task } from '../../../task.js';

const start: Channel = channel('rearguard:task:start');
const end: Channel = channel('rearguard:task:end');
const failed: Channel = channel('rearguard:task:failed');
const retry: Channel = channel('rearguard:task:retry');
const cancelled: Channel = channel('rearguard:task:cancelled');
const ready: Channel = channel('rearguard:worker:ready');
const lost: Channel = channel('rearguard:worker:lost');
const stopped: Channel = channel('rearguard:worker:stopped');
const phases: Channel = channel('rearguard:pool:phase');

/**
 * Returns a listener that publishes the events of a pool, in the async context in which the pool was opened. Without
 * subscribers, a batch costs only one check.
 */
export function openChannels(pool: string, inContext: (work: () => void) => void): PoolListener {
  let solvers: ReadonlyMap<StreamId, string> | undefined;
  const describeTask = ({ id, position: index, value, streamId }: Task) => {
    const solver = solvers?.get(streamId);
    return { pool, taskId: id, index, task: value, ...(solver && { solver }) };
  };
  const describeAttempt = (task: Task, { workerId, attempt, runTime, error }: FailedAttempt) => ({
    ...describeTask(task),
    workerId,
    attempt,
    runTime,
    error,
  });
  /** For the rare events of workers and the pool. The message of a task is built only if there are subscribers. */
  const publish = (target: Channel, message: object): void => {
    if (target.hasSubscribers) inContext(() => target.publish(message));
  };
  return {
    attached(byStream) {
      solvers = byStream;
    },
    get wantsTimes() {
      return end.hasSubscribers;
    },
    started(workerId, tasks, at) {
      if (!start.hasSubscribers) return;
      inContext(() => {
        for (const task of tasks) {
          // A task that was taken back from another worker is still in the same attempt, whose start was published.
          if (isResent(task)) continue;
          start.publish({ ...describeTask(task), workerId, attempt: task.attempts + 1, waitTime: at - task.queuedAt });
        }
      });
    },
    done(workerId, tasks, times) {
      if (!end.hasSubscribers) return;
      inContext(() => {
        for (const [i, task] of tasks.entries()) {
          // A single number applies to every task of the batch.
          const runTime = typeof times === 'number' ? times : (times[i] as number);
          end.publish({ ...describeTask(task), workerId, attempt: task.attempts + 1, runTime });
        }
      });
    },
    failed(task, attempt) {
      if (failed.hasSubscribers) inContext(() => failed.publish(describeAttempt(task, attempt)));
    },
    retried(task, attempt, delay) {
      if (retry.hasSubscribers) inContext(() => retry.publish({ ...describeAttempt(task, attempt), delay }));
    },
    cancelled(tasks, reason) {
      if (!cancelled.hasSubscribers) return;
      inContext(() => {
        for (const task of tasks) cancelled.publish({ ...describeTask(task), reason });
      });
    },
    workerReady(workerId) {
      publish(ready, { pool, workerId });
    },
    workerLost(workerId, { reason, exitCode, cause }) {
      publish(lost, { pool, workerId, reason, exitCode, error: cause });
    },
    workerStopped(workerId) {
      publish(stopped, { pool, workerId });
    },
    phase(phase) {
      publish(phases, { pool, phase });
    },
  };
}
