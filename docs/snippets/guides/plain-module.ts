import { createPool } from 'rearguard';

const pool = createPool(new URL('./arithmetic.js', import.meta.url), { size: 1, spread: true });

console.log(await pool.run([4]));
console.log(await pool.run([2, 3], { solver: 'add' }));
await pool.close();
