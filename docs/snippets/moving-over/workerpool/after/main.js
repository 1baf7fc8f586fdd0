import { openPool } from 'rearguard';

const pool = openPool(new URL('./fibonacci.worker.js', import.meta.url));

console.log(await pool.run(30));

await pool.close();
