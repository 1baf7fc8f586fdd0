// Sums up a recorded run: what each worker and each task did, and when.

/** The number of a worker's host, where there is more than one: worker 2.1 is the first one of host 2. */
export const hostOf = (id) => (typeof id === 'string' ? Number(id.split('.')[0]) : undefined);

/**
 * Reads the events that `node scripts/pictures/record.mjs` has written. Times are milliseconds since the first task was taken.
 * An attempt ends as `done` or `lost`. A new worker has the `slot` of the worker that it replaces.
 */
export function readRun(events) {
  const workers = new Map();
  const tasks = new Map();
  const open = new Map();
  const close = (task, to, end) => {
    const attempt = open.get(task);
    open.delete(task);
    Object.assign(attempt, { to, end });
    // The next task was handed over a moment before this one was reported as done.
    for (const next of open.values()) if (next.worker === attempt.worker) next.from = to;
  };
  const lose = (worker, ms) => {
    workers.get(worker).lostAt = ms;
    for (const attempt of [...open.values()]) if (attempt.worker === worker) close(attempt.task, ms, 'lost');
  };
  for (const { ms, event, task, worker, host } of events) {
    if (event === 'task:taken') tasks.set(task, { name: task, takenAt: ms, attempts: [] });
    else if (event === 'task:start') {
      const attempt = { task, worker, from: ms };
      open.set(task, attempt);
      tasks.get(task).attempts.push(attempt);
      workers.get(worker).attempts.push(attempt);
    } else if (event === 'task:end') close(task, ms, 'done');
    else if (event === 'result') tasks.get(task).resultAt = ms;
    else if (event === 'consumed') tasks.get(task).consumedAt = ms;
    else if (event === 'worker:starting') {
      const replaced = [...workers.values()].find(({ lostAt, replacedBy }) => lostAt !== undefined && !replacedBy);
      if (replaced) replaced.replacedBy = worker;
      workers.set(worker, { id: worker, slot: replaced?.slot ?? workers.size, startingAt: ms, attempts: [] });
    } else if (event === 'worker:ready') workers.get(worker).readyAt = ms;
    else if (event === 'worker:stopped') workers.get(worker).stoppedAt = ms;
    else if (event === 'worker:lost') lose(worker, ms);
    else if (event === 'host:lost') {
      for (const { id } of workers.values()) if (hostOf(id) === host) lose(id, ms);
    }
  }
  return { workers: [...workers.values()], tasks: [...tasks.values()], completeAt: events.at(-1).ms };
}
