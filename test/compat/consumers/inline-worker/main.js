import { createPool } from 'rearguard';

const pool = createPool(new URL('./where.worker.js', import.meta.url), { size: 1 });

const found = await pool.run('task');
const { cause } = await pool.run('fail').catch((error) => error);
const [, place] = /(\w+\.worker\.js):\d+/.exec(cause.stack) ?? [];
console.log(...found, place);
await pool.close();
