import { openPool } from 'rearguard';

const pool = openPool(new URL('./fibonacci.worker.js', import.meta.url));

console.log(await pool.run({ n: 30 }));

await pool.close();
