import { openPool } from 'rearguard';

const worker = () => new Worker(new URL('./fibonacci.worker.js', import.meta.url), { type: 'module' });
const pool = openPool(worker);

console.log(await pool.run(30));
