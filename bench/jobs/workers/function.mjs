import { answeringRollCall } from '../../support/roll-call.mjs';
import { solve } from '../solvers.mjs';

export default answeringRollCall(solve);
