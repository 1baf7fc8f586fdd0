import { fileURLToPath } from 'node:url';
import { availableParallelism, FixedThreadPool } from 'poolifier';

const worker = fileURLToPath(new URL('./fibonacci.worker.js', import.meta.url));
const pool = new FixedThreadPool(availableParallelism(), worker);

console.log(await pool.mapExecute([10, 20, 30]));

await pool.destroy();
