import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import solver from './dictionary.worker.js';

const worker = inlineWorker(solver, {}, { faults: [{ worker: 1, direction: 'from-worker', frame: 2, do: 'crash' }] });
const pool = createPool(worker, { size: 1, workerData: ['lantern'] });

console.log(await pool.run('lantern'));
await pool.close();
