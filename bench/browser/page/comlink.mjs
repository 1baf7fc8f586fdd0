import { transfer, wrap } from 'comlink';

const TASKS_PER_WORKER = 8;

/** Starts two workers. Comlink has no pool, so each worker gets the next task when it has answered one. */
export function startPool() {
  const workers = [0, 1].map(() => wrap(new Worker('/worker.js', { type: 'module' })));
  return {
    run: (task) => workers[0](task),
    runAll(tasks, onResult, transferListOf) {
      const rest = tasks.values();
      async function feed(solve) {
        for (const task of rest) onResult(await solve(transferListOf ? transfer(task, transferListOf(task)) : task));
      }
      return Promise.all(Array.from({ length: 2 * TASKS_PER_WORKER }, (_, lane) => feed(workers[lane % 2])));
    },
  };
}
