import { childOf } from '../children.mjs';
import { runConcurrently } from './run-concurrently.mjs';

/** Enough tasks in flight that no worker waits for the main thread. */
const TASKS_PER_WORKER = 8;

/** Opens Piscina or its fork Tinypool, which have the same API. */
export const piscinaLike = (Pool) => (size, options) => {
  const pool = new Pool({
    filename: new URL('../workers/function.mjs', import.meta.url).href,
    minThreads: size,
    maxThreads: size,
    concurrentTasksPerWorker: TASKS_PER_WORKER,
    ...options,
  });
  const width = size * pool.options.concurrentTasksPerWorker;
  const result = (task) => pool.run(task);
  // As with Rearguard's `outcomes`, a failed task has no result, and the job goes on.
  const outcome = (task) => pool.run(task).catch(() => undefined);
  const call = process.env.BENCH_OUTCOMES ? outcome : result;
  return {
    run: (tasks, take) => runConcurrently(call, width, tasks, take, childOf),
    close: () => pool.destroy(),
  };
};
