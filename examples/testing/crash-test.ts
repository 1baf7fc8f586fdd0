import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import solver from './words.worker.ts';

const crash = { worker: 1, direction: 'from-worker', frame: 2, do: 'crash' } as const;
const pool = createPool(inlineWorker(solver, {}, { faults: [crash] }), { size: 1 });

console.log(await pool.run('two words'));
await pool.close();
