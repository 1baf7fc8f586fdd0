// Prints what a pool of threads has loaded after a task: `node loaded.mjs`.
import { createRequire } from 'node:module';
import { createPool } from 'rearguard';

const loaded = () => [...process.moduleLoadList, ...Object.keys(createRequire(import.meta.url).cache)].join('\n');

const pool = createPool(new URL('./solve.worker.mjs', import.meta.url), { size: 2 });
await pool.run(3);
await pool.close();
console.log(loaded());
