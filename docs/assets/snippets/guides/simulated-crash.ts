import { createPool } from 'rearguard';
import { inlineWorker, type TaskContext } from 'rearguard/testing';

const worker = inlineWorker(
  (task: string, { workerId, attempt }: TaskContext<string>) => `${task}: attempt ${attempt} on worker ${workerId}`,
  {},
  // A worker's first message reports that it is ready. The second carries its first result.
  { faults: [{ worker: 1, direction: 'from-worker', frame: 2, do: 'crash' }] },
);
const pool = createPool(worker, { size: 1 });

console.log(await pool.run('resize'));
await pool.close();
