import { fileURLToPath } from 'node:url';
import workerpool from 'workerpool';

const pool = workerpool.pool(fileURLToPath(new URL('./fibonacci.worker.js', import.meta.url)));

console.log(await pool.exec('fibonacci', [30]));

await pool.terminate();
