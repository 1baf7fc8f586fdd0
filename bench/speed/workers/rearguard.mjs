import { solverOf } from '../solvers.mjs';

const { exposeSolver, transfer } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/worker.js`);

export default exposeSolver(solverOf((buffer) => transfer(buffer, [buffer])));
