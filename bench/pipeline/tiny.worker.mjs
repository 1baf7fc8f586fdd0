import { answeringRollCall } from '../support/roll-call.mjs';

const { exposeSolver } = await import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/worker.js`);

export default exposeSolver(answeringRollCall((n) => n + 1));
