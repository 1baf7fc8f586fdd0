import { setTimeout as sleep } from 'node:timers/promises';
import { answeringRollCall } from '../support/roll-call.mjs';

export default answeringRollCall((ms) => (ms > 0 ? sleep(ms, ms) : ms));
