// Counts the calls of its hooks in its cells: 0 setup, 1 teardown.
import { setTimeout as sleep } from 'node:timers/promises';
import { exposeSolver } from 'rearguard/worker';
import { countUp } from '../../../../fixtures/shared-cells.mjs';

let calls;
let words = [];

export default exposeSolver((word) => words.includes(word), {
  async setup(data) {
    await sleep(1);
    calls = data.calls;
    words = data.words;
    countUp(calls, 0);
    if (data.failing === 'setup') throw new RangeError('no dictionary');
  },
  onBroadcast(message) {
    words = message;
  },
  async teardown() {
    await sleep(1);
    countUp(calls, 1);
    if (words.includes('fail')) throw new RangeError('cannot close the dictionary');
  },
});
