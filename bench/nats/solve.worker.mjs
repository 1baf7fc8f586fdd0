// Runs in each thread of a host of rearguard.
import { importBuilt } from './build.mjs';
import { begin } from './ledger.mjs';

const { exposeSolver } = await importBuilt(process.env.BENCH_BUILD, 'worker');

const held = new Int32Array(new SharedArrayBuffer(4));
let facts = {};

exposeSolver(
  (task) => {
    if (task instanceof Uint8Array) return task;
    const { n, ms } = task;
    if (facts.ledger) begin(facts.ledger, facts.host, n);
    if (ms === 0) return { n, ranMs: 0 };
    const begunAt = performance.now();
    Atomics.wait(held, 0, 0, ms);
    return { n, ranMs: performance.now() - begunAt };
  },
  {
    setup(data) {
      facts = data;
    },
  },
);
