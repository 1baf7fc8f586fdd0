import { createPool } from 'rearguard';

const pool = createPool(new URL('./missing.worker.ts', import.meta.url), { size: 1 });

await pool.waitUntilReady().catch((error) => console.log(error.name));
