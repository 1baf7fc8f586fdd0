import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./greeting.worker.js')> = new URL('./greeting.worker.js', import.meta.url);
const pool = createPool(worker, { size: 2 });

console.log(await pool.run('Ada'));
pool.broadcast('good evening');
console.log(await Promise.all([pool.run('Ada'), pool.run('Alan')]));

await pool.close();
