import { createPool } from 'rearguard';

const pool = createPool(new URL('./exec-file.worker.ts', import.meta.url), { size: 1, concurrencyPerWorker: 8 });

console.log(await pool.run(['echo', 'hello']));
await pool.run(['sleep', '60'], { timeout: 500 }).catch((error: Error) => console.log(error.name));
await pool.close();
