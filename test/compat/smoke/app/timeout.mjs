// Prints how a task that never returns ends, and the result of the next one: node timeout.mjs ISOLATION
import { createPool } from 'rearguard';

const pool = createPool(new URL('./square.worker.mjs', import.meta.url), { size: 1, isolation: process.argv[2] });
console.log(await pool.run({ n: 2, fault: 'hang' }, { timeout: 100 }).catch((error) => error.name));
console.log(await pool.run({ n: 3 }));
await pool.close();
