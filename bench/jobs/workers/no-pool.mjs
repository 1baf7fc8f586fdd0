import { parentPort } from 'node:worker_threads';
import { solve } from '../solvers.mjs';
import { WEIGHTS } from '../weights.mjs';

const weigh = WEIGHTS[process.env.BENCH_LOAD];

parentPort.on('message', async ({ all, next }) => {
  let [count, sum] = [0, 0];
  for (let at = Atomics.add(next, 0, 1); at < all.length; at = Atomics.add(next, 0, 1), count++) {
    const result = solve(all[at]);
    sum += weigh(result instanceof Promise ? await result : result);
  }
  parentPort.postMessage([count, sum]);
});
