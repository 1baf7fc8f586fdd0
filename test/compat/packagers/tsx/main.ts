import { openPool } from 'rearguard';

const pool = openPool<typeof import('./square.worker.ts')>(new URL('./square.worker.ts', import.meta.url));

console.log(await pool.run(2), await pool.run(3));
await pool.close();
