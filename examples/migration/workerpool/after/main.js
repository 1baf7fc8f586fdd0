import { createPool } from 'rearguard';

const pool = createPool(new URL('./fibonacci.worker.js', import.meta.url));

console.log(await pool.run(30));

await pool.close();
