// `BENCH_BUILD` is the address of the checkout that `--before` names.
const { openPool, workerPool } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/index.js`);
const worker = new URL('../workers/rearguard.mjs', import.meta.url);

/** Uses the defaults, except for the size and concurrency of the load, and for `isolation` if processes are compared. */
export async function open({ size, concurrency, setting }) {
  const pool = openPool(worker, { size, concurrency, ...setting });
  return {
    stream: (tasks, take) => finished(pool.solve(tasks), take),
    call: (task, transfer) => pool.run(task, transfer && { transfer }),
    callUrgent: (task) => pool.run(task, { priority: 100 }),
    close: () => pool.close(),
    terminate: () => pool.terminate(),
  };
}

/** Runs a pool for these tasks only. The time includes the end of the pool. */
export const mission = ({ size, concurrency }, tasks, take) =>
  finished(workerPool({ scheduler: tasks, worker, size, concurrency }), take);

const finished = (results$, take) =>
  new Promise((resolve, reject) => {
    results$.subscribe({ next: take, error: reject, complete: resolve });
  });
