import { answeringRollCall } from '../../support/roll-call.mjs';
import { options } from '../serializer.mjs';
import { solve } from '../solvers.mjs';

const { exposeSolver } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/worker.js`);

function* yieldEach(task) {
  yield* solve(task);
}

export default exposeSolver(answeringRollCall(process.env.BENCH_LOAD === 'generator' ? yieldEach : solve), options);
