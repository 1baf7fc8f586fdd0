import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';

const teardown = () => Promise.reject(new Error('the file could not be closed'));
const worker = inlineWorker((n: number) => n * 2, { teardown });
const pool = createPool(worker, { size: 1 });

console.log(await pool.run(21));
await pool.close().catch((error) => console.log(error.name, error.message));
