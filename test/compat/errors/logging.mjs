// Runs a task that logs COUNT lines with pino, and closes the pool.
//   node logging.mjs ISOLATION COUNT
import { createPool } from '../../../dist/node/index.js';

const [isolation, count] = process.argv.slice(2);
const pool = createPool(new URL('./logging.worker.mjs', import.meta.url), { size: 1, isolation });

await pool.run(Number(count));
await pool.close();
