import { exposeSolver } from '../../dist/node/worker.js';
import { answeringRollCall } from '../support/roll-call.mjs';

export default exposeSolver(answeringRollCall((task) => task));
