import { subscribe } from 'node:diagnostics_channel';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type solver from './poison.worker.ts';

subscribe('rearguard:worker:lost', (message) => {
  const { pool, workerId, reason } = message as { pool: string; workerId: number; reason: string };
  console.log(`${pool}: worker ${workerId} ${reason}`);
});

const worker: WorkerOf<typeof solver> = new URL('./poison.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });
await pullFrom(['poison'])
  .pipe(solveWith(pool, { maxCrashes: 1, deadLetters: ({ error }) => console.log(error.message) }))
  .forEach(() => {});

await pool.close();
