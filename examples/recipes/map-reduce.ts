import { createPool, drainOnSignals, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { showProgress } from 'rearguard/terminal';
import { lastValueFrom, toArray } from 'rxjs';
import type solvers from './sales.worker.ts';

const worker: WorkerOf<typeof solvers> = new URL('./sales.worker.ts', import.meta.url);
const regions = new Map([
  ['FR', 'Europe'],
  ['JP', 'Asia'],
]);
const pool = createPool(worker, { workerData: regions });

drainOnSignals(pool);
showProgress(pool.solver('sum'), { unit: 'file' });

// Throwing keeps Ctrl-C from merging only some of the files into a total.
function onInterrupted(reason: Error): never {
  throw reason;
}

const totals$ = pullFrom(process.argv.slice(2)).pipe(
  solveWith(pool.solver('sum'), { onInterrupted }),
  // This holds one result for each file, so keep the results small.
  toArray(),
  solveWith(pool.solver('merge'), { onInterrupted }),
);

try {
  console.log([...(await lastValueFrom(totals$))].sort());
} catch (error) {
  console.error(`No total: ${error}`);
  process.exitCode ||= 1;
} finally {
  await pool.close();
}
