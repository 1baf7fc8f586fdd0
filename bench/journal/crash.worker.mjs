import { openSync, writeSync } from 'node:fs';
import { exposeSolver } from '../../dist/node/worker.js';
import { childrenOf, ranMs, resultOf } from './crash-job.mjs';

let begun;

/** Notes each task that begins in a file, so that it is known whatever is killed next. */
export default exposeSolver(
  async (name, { enqueue }) => {
    writeSync(begun, `${name}\n`);
    const until = performance.now() + ranMs(name);
    while (performance.now() < until);
    for (const child of childrenOf(name)) enqueue(child);
    return resultOf(name);
  },
  {
    setup(path) {
      begun = openSync(path, 'a');
    },
  },
);
