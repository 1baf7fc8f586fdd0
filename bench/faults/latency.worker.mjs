import { exposeSolver } from '../../dist/node/worker.js';
import { answeringRollCall } from '../support/roll-call.mjs';

/** Records the current time of the machine's monotonic clock, which all threads share. */
const stamp = (at) => Atomics.store(at, 0, process.hrtime.bigint());

const behaviours = {
  exit(at) {
    stamp(at);
    process.exit(3);
  },
  uncaught(at) {
    setTimeout(() => {
      stamp(at);
      throw new Error('stray');
    }, 5);
    return new Promise(() => undefined);
  },
  /** Records the time before each allocation, so that the last one remains when the worker dies. */
  oom(at) {
    const retained = [];
    for (;;) {
      stamp(at);
      retained.push(new Array(100_000).fill(retained.length));
    }
  },
  loop(at) {
    stamp(at);
    for (;;);
  },
  promise(at) {
    stamp(at);
    return new Promise(() => undefined);
  },
};

export default exposeSolver(answeringRollCall(({ fault, at }) => behaviours[fault](at)));
