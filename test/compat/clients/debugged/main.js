// Solves one task: `node main.js WORKER OPTIONS`.
import { createPool } from 'rearguard';

const { timeout, ...options } = JSON.parse(process.argv[3]);
const pool = createPool(new URL(process.argv[2], import.meta.url), { size: 1, ...options });
await pool.waitUntilReady();
console.log(await pool.run(21, { timeout }));
await pool.close();
