import { createPool } from 'rearguard';

const pool = createPool(new URL('./fibonacci.worker.js', import.meta.url));

console.log(await pool.run({ n: 30 }));

await pool.close();
