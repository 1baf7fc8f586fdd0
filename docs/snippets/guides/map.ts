import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./words.worker.js')> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker);

console.log(await pool.map(['now three words', 'one', 'two words']));

await pool.close();
