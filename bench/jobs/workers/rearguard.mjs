import { answeringRollCall } from '../../support/roll-call.mjs';
import { childOf } from '../children.mjs';
import { options } from '../serializer.mjs';
import { solve } from '../solvers.mjs';

const { exposeSolver } = await import(`${process.env.BENCH_BUILD ?? '../../..'}/dist/node/worker.js`);

function* yieldEach(task) {
  yield* solve(task);
}

function enqueueChild(task, context) {
  const result = solve(task);
  const child = childOf(result);
  if (child) context.enqueue(child);
  return result;
}

const returnResult = childOf ? enqueueChild : solve;

export default exposeSolver(
  answeringRollCall(process.env.BENCH_LOAD === 'generator' ? yieldEach : returnResult),
  options,
);
