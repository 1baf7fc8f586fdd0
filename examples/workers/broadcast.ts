import { createPool, type WorkerOf } from 'rearguard';
import type solver from './greeting.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./greeting.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2 });

console.log(await pool.run('Ada'));
pool.broadcast('good evening', { key: 'greeting' });
console.log(await Promise.all([pool.run('Ada'), pool.run('Alan')]));

await pool.close();
