import { openPool } from 'rearguard';
import { inlineBatchWorker } from 'rearguard/testing';

const worker = inlineBatchWorker((names: string[]) => names.map((name) => `${name}, one of ${names.length}`));
const pool = openPool(worker, { size: 1, window: { size: 2 } });

console.log(await pool.map(['ann', 'bob', 'eve']));
await pool.close();
