import { writeFile } from 'node:fs/promises';
import { openPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./words.worker.js')> = new URL('./words.worker.js', import.meta.url);
const pool = openPool(worker, { size: 1 });

const count = pool.run('a long text '.repeat(1_000_000));
const profile = await pool.profile({ ms: 500 });
const file = new URL('./words.cpuprofile', import.meta.url);
await writeFile(file, profile);
console.log(`open words.cpuprofile to see how ${await count} words were counted`);

await pool.close();
