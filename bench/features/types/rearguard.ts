import { openPool } from '../../../dist/types/index.js';

const pool = openPool<typeof import('./rearguard.worker.ts')>(new URL('./rearguard.worker.ts', import.meta.url));
pool.run({ a: 1, b: 2 });
// @ts-expect-error: b is missing
pool.run({ a: 1 });
