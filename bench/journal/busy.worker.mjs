import { exposeSolver } from '../../dist/node/worker.js';
import { answeringRollCall } from '../support/roll-call.mjs';

let taskMs;

function solve({ id, version }) {
  const until = performance.now() + taskMs;
  while (performance.now() < until);
  return id * version;
}

export default exposeSolver(answeringRollCall(solve), {
  setup(data) {
    taskMs = data;
  },
});
