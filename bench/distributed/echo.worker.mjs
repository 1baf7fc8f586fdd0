import { answeringRollCall } from '../support/roll-call.mjs';

export default answeringRollCall((task) => task);
