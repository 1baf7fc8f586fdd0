// Stops a worker during a native call and prints the outcome as JSON. Usage: node stop-worker.mjs ADDON (time-out|close)
// (thread|process)
import { firstValueFrom } from 'rxjs';
import { createPool } from '../../../dist/node/index.js';

const [, , addon, how, isolation] = process.argv;
// On a busy machine, a native call may outlast the 30 s that a thread gets by default.
const options = { size: 1, gracePeriod: 0, isolation, ...(isolation === 'thread' && { stopTimeout: 600_000 }) };
const pool = createPool(new URL('./addon.worker.mjs', import.meta.url), options);
await pool.run({ addon });
let error;
let next;
if (how === 'close') await pool.run({ addon, action: 'call' });
else {
  error = await pool.run({ addon, action: 'call and wait' }, { timeout: 200 }).catch(({ name }) => name);
  next = await pool.run({});
}
const { lostWorkers, lingering } = await firstValueFrom(pool.status$);
await pool.close();
console.log(JSON.stringify({ error, next, lostWorkers, lingering }));
