import { openPool, type WorkerOf } from '../../../dist/types/index.js';

const worker: WorkerOf<typeof import('./rearguard.worker.ts')> = new URL('./rearguard.worker.ts', import.meta.url);
const pool = openPool(worker);
pool.run({ a: 1, b: 2 });
// @ts-expect-error: b is missing
pool.run({ a: 1 });
