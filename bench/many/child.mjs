// Runs one load at one size, as often as the parent asks. It reports how long each run took and how long the main thread was blocked.
import { openPool } from '../../dist/node/index.js';
import { probeBlocks } from '../speed/longest-block.mjs';
import { LOADS } from './loads.mjs';

const PROBE_MS = 1;
/** Runs that warm up the compiler, at the smallest size. */
const WARM_UP = 300;

const [name, size, rounds] = process.argv.slice(2);
const count = Number(size);
const load = LOADS[name];
const pool = openPool(new URL('./solver.worker.mjs', import.meta.url), {
  size: 2,
  queueCapacity: Math.max(count, 1024),
});
await pool.run(1);
for (let round = 0; round < 10; round++) await load.run(pool, WARM_UP);

const measured = [];
for (let round = 0; round < Number(rounds); round++) {
  globalThis.gc?.();
  const block = probeBlocks(PROBE_MS);
  const beganAt = performance.now();
  await load.run(pool, count);
  const ms = performance.now() - beganAt - (load.waitsMs?.(count) ?? 0);
  measured.push({ usPerTask: (ms * 1000) / load.tasks(count), blockMs: block() });
}
process.send(measured);
await pool.close();
