import { createPool, type WorkerOf } from 'rearguard';
import { firstValueFrom } from 'rxjs';
import type solver from './loop.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./loop.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1, gracePeriod: 500 });

for (const kind of ['cooperative', 'endless'] as const) {
  await pool.run(kind, { timeout: 100 }).catch((error) => console.log(`${error.name}: ${error.message}`));
  await pool.run('short');
  const { lostWorkers } = await firstValueFrom(pool.status$);
  console.log(`after the ${kind} loop: ${lostWorkers} workers lost`);
}

await pool.close();
