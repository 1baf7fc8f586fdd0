import { createPool } from 'rearguard';

const worker = () => new Worker(new URL('./fibonacci.worker.js', import.meta.url), { type: 'module' });
const pool = createPool(worker);

console.log(await pool.run(30));
