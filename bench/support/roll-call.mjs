// A benchmark stops a pool only after each worker has answered a task, so that none is stopped while it starts.

/** Each worker loads its own copy of this module. Browsers have no id for a thread. */
const WORKER_ID = Math.random();

/** The task that a worker answers with its id. */
export const ROLL_CALL = 'roll call';

export const answeringRollCall = (solve) => (task, extra) => (task === ROLL_CALL ? WORKER_ID : solve(task, extra));

/** Sends tasks with `run(tasks, take)` until `size` different workers have answered. */
export async function rollCall(size, run) {
  const ids = new Set();
  for (;;) {
    await run(Array(size).fill(ROLL_CALL), (id) => ids.add(id));
    if (ids.size >= size) return;
    // Leaves the cores to the worker that is still starting.
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

/** Makes a `run` for `rollCall` from a pool that returns a promise for each task. */
export const callsOn = (pool) => (tasks, take) => Promise.all(tasks.map(async (task) => take(await pool.run(task))));
