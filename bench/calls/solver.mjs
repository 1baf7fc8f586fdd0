// The code that the workers of all contestants run. A task without `steps` is trivial.
import { answeringRollCall } from '../support/roll-call.mjs';
import { sumOfRoots } from '../support/sum-of-roots.mjs';

export default answeringRollCall(({ id, steps }) => (steps ? { id: id + 1, sum: sumOfRoots(steps) } : { id: id + 1 }));
