import { openPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./model.worker.js')> = new URL('./model.worker.js', import.meta.url);
const pool = openPool(worker, { size: 2 });

const models = ['french', 'german', 'german', 'french', 'german'];
const results = await pool.map(models, { affinity: (model) => model, patience: 10_000 });
console.log(results.join('\n'));

await pool.close();
