import { Pool, spawn } from 'rearguard/threads';

const pool = Pool(() => spawn(new Worker(new URL('./tasks.worker.js', import.meta.url), { type: 'module' })), 1);
const lost = pool.queue((worker) => worker.uncaught()).then(undefined, (error) => error.name);
const logged = await Promise.all([lost, pool.queue((worker) => worker.add(1, 2))]);
await pool.terminate();
const missing = Pool(() => spawn(new Worker('./missing.js', { type: 'module' })), 1);
logged.push(await missing.completed().catch((error) => error.message));
console.log(logged.join(', '));
