import { Pool, spawn, Transfer } from 'threads';

/** Starts two workers. */
export function startPool(concurrency) {
  const pool = Pool(() => spawn(new Worker('/worker.js', { type: 'module' })), { size: 2, concurrency });
  return {
    runAll(tasks, onResult, transferListOf) {
      for (const task of tasks)
        pool.queue(async (solve) =>
          onResult(await solve(transferListOf ? Transfer(task, transferListOf(task)) : task)),
        );
      return pool.completed();
    },
  };
}
