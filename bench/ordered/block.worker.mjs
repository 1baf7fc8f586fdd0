import { answeringRollCall } from '../support/roll-call.mjs';

const neverNotified = new Int32Array(new SharedArrayBuffer(4));

// Blocks its thread without using a core, so that many workers fit on a small machine.
export default answeringRollCall(({ ms, resultLength }) => {
  if (ms > 0) Atomics.wait(neverNotified, 0, 0, ms);
  return resultLength ? 'x'.repeat(resultLength) : 0;
});
