import { solve } from './solver.cjs';

const { exposeSolver } = await import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/worker.js`);

export default exposeSolver(solve);
