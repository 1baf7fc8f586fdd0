import { options } from '../serializer.mjs';

// `BENCH_BUILD` is the URL of the checkout that `--before` names.
const { workerPool } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/index.js`);
const worker = new URL('../workers/rearguard.mjs', import.meta.url);

export const run = (size, tasks, take) => workerPool({ scheduler: tasks, worker, size, ...options }).forEach(take);
