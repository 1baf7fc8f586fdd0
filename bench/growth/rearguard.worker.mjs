import { setTimeout as sleep } from 'node:timers/promises';
import { answeringRollCall } from '../support/roll-call.mjs';

const { exposeSolvers } = await import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/worker.js`);

export default exposeSolvers({
  echo: answeringRollCall((task) => task),
  sleep: (ms) => sleep(ms, ms),
  *rows(count) {
    for (let row = 0; row < count; row++) yield row;
  },
});
