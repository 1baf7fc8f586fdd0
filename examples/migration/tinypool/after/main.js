import { createPool } from 'rearguard';

const pool = createPool(new URL('../fibonacci.worker.js', import.meta.url));

const results = await Promise.all([10, 20, 30].map((n) => pool.run(n)));
console.log(results);

await pool.close();
