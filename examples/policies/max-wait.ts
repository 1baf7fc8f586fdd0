// A policy that drops each task that has waited longer than a limit: better an error now than an answer too late.
//   openPool(worker, { policies: [maxWait(500)] })
import type { QueuedTask, QueuePolicy } from 'rearguard';

export const maxWait = (limitMs: number) => (): QueuePolicy => {
  /** When each task that waits is dropped, the earliest first. */
  const deadlines = new Map<QueuedTask, number>();
  return {
    queued: (task, now) => deadlines.set(task, now + limitMs),
    left: (task) => deadlines.delete(task),
    review({ now, fail }) {
      for (const [task, deadline] of deadlines) {
        if (deadline > now) return deadline;
        fail(task, new Error(`it has waited for ${limitMs} ms`));
      }
      return undefined;
    },
  };
};
