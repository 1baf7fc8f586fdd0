// Each function imports a library and opens its pool, so that `start` can time both.
import { fileURLToPath } from 'node:url';
import { piscinaLike } from '../jobs/pools/piscina-like.mjs';
import { runConcurrently } from '../jobs/pools/run-concurrently.mjs';

const SOLVER = new URL('./solver.cjs', import.meta.url);
const serialization = process.env.BENCH_SERIALIZATION;

export const POOLS = {
  async rearguard(size) {
    const { createPool, pullFrom, solveWith } = await import(
      `${process.env.BENCH_BUILD ?? '../..'}/dist/node/index.js`
    );
    const pool = createPool(new URL('./rearguard.worker.mjs', import.meta.url), { size, isolation: 'process' });
    return {
      waitUntilReady: () => pool.waitUntilReady(),
      run: (tasks, take) => pullFrom(tasks).pipe(solveWith(pool)).forEach(take),
      close: () => pool.close(),
    };
  },
  async tinypool(size) {
    const { Tinypool } = await import('tinypool');
    return piscinaLike(Tinypool)(size, {
      filename: SOLVER.href,
      name: 'solve',
      runtime: 'child_process',
      serialization,
      // Its processes do not inherit the environment.
      env: process.env,
    });
  },
  async 'jest-worker'(size) {
    const { Worker } = await import('jest-worker');
    // Without `exposedMethods`, it would also load the solver in this process.
    const pool = new Worker(fileURLToPath(SOLVER), {
      numWorkers: size,
      exposedMethods: ['solve'],
      forkOptions: { serialization },
    });
    return {
      // A worker takes one task at a time. The others wait in the pool's queue.
      run: (tasks, take) => runConcurrently((task) => pool.solve(task), size * 8, tasks, take),
      close: () => pool.end(),
    };
  },
};
