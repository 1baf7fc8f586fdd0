import { createPool, RearguardError } from 'rearguard';

const pool = createPool(new URL('./words.worker.ts', import.meta.url), { size: 1 });

await pool.run(42).catch((error) => console.log(error.name, error instanceof RearguardError));
await pool.close();
