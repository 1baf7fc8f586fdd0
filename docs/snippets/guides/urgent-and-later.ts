import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./words.worker.js')> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker, { size: 1 });

await Promise.all([
  pool.run('a', { delay: 200 }).then(() => console.log('later')),
  pool.run('b').then(() => console.log('plain')),
  pool.run('c', { priority: 10 }).then(() => console.log('urgent')),
]);

await pool.close();
