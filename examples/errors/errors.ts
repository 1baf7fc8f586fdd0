import { createPool, TaskError, type WorkerOf } from 'rearguard';
import type solver from './picky.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./picky.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

try {
  await pool.run('far too long for it');
} catch (error) {
  if (!(error instanceof TaskError)) throw error;
  const cause = error.cause as RangeError & { code: string };
  console.log(error.message);
  console.log(error.task, cause.code, cause instanceof RangeError);
}

await pool.close();
