// The code that the workers of all contestants run. A task without `steps` is trivial.
import { answeringRollCall } from '../support/roll-call.mjs';

export default answeringRollCall(({ id, steps }) => (steps ? { id: id + 1, sum: sumOfRoots(steps) } : { id: id + 1 }));

function sumOfRoots(steps) {
  let sum = 0;
  for (let n = 0; n < steps; n++) sum += Math.sqrt(n);
  return sum;
}
