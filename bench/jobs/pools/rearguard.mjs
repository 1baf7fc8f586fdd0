import { options } from '../serializer.mjs';

// `BENCH_BUILD` is the URL of the checkout that `--before` names.
const { createPool, pullFrom, solveWith } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/index.js`);
const WORKER = new URL('../workers/rearguard.mjs', import.meta.url);

export async function open(size, worker = WORKER) {
  const pool = createPool(worker, { size, ...options });
  await pool.waitUntilReady();
  const results = (tasks, take) => pullFrom(tasks).pipe(solveWith(pool)).forEach(take);
  const outcomes = (tasks, take) =>
    pullFrom(tasks)
      .pipe(solveWith(pool, { outcomes: true }))
      .forEach(({ result }) => void take(result));
  return { run: process.env.BENCH_OUTCOMES ? outcomes : results, close: () => pool.close() };
}
