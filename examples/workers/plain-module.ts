import { createPool, spreadArgs } from 'rearguard';

const pool = createPool(spreadArgs(new URL('./arithmetic.ts', import.meta.url)), { size: 1 });

console.log(await pool.run([4]));
console.log(await pool.solver('add').run([2, 3]));
await pool.close();
