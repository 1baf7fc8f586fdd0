import { options } from '../serializer.mjs';

// `BENCH_BUILD` is the address of the checkout that `--before` names.
const { openPool, workerPool } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/index.js`);
const worker = new URL('../workers/rearguard.mjs', import.meta.url);

export function open(size) {
  const pool = openPool(worker, { size, ...options });
  return { stream: (tasks, take) => pool.solve(tasks).forEach(take), close: () => pool.close() };
}

/** Runs a pool for these tasks only, to its end. */
export const mission = (size, tasks, take) => workerPool({ scheduler: tasks, worker, size, ...options }).forEach(take);
