import { openPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./model.worker.js')> = new URL('./model.worker.js', import.meta.url);
const pool = openPool(worker, { size: 1 });
const load = (model: string) => pool.run(model, { id: model });

console.log(await Promise.all([load('french'), load('french')]));
console.log(await load('french'));

await pool.close();
