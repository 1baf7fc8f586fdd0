import { createPool } from 'rearguard';

const pool = createPool(new URL('./words.worker.ts', import.meta.url), { size: 1, maxQueue: 1 });

const calls = ['runs', 'has to wait', 'is too much'].map((text) => pool.run(text).catch((error) => error.name));
console.log(await Promise.all(calls));
await pool.close();
