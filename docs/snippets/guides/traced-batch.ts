import { openPool } from 'rearguard';
import { instrument, tracedBatch } from 'rearguard/otel';
import { exposeBatchSolver } from 'rearguard/worker';

// Usually the default export of a worker file.
const worker = exposeBatchSolver(tracedBatch((names: string[]) => names.map((name) => name.length)));

const pool = openPool(worker, { size: 1, window: { size: 2 } });
instrument(pool);
console.log(await pool.map(['ann', 'robert']));
await pool.close();
