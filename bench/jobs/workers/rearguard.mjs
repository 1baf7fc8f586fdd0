import { options } from '../serializer.mjs';
import { solve } from '../solvers.mjs';

const { exposeSolver } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/worker.js`);

export default exposeSolver(solve, options);
