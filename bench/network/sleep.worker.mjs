import { setTimeout as sleep } from 'node:timers/promises';
import { answeringRollCall } from '../support/roll-call.mjs';

// Sleeps in place of computing, so that many slots fit on few cores.
export default answeringRollCall(async ({ ms }) => {
  if (ms > 0) await sleep(ms);
  return ms;
});
