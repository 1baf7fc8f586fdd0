import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./words.worker.js')> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker);

const [first, second] = await Promise.all([pool.run('one task'), pool.run('and another task')]);
console.log(`${first} words and ${second} words`);

await pool.close();
