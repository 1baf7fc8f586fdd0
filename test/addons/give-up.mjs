// Gives up a worker in the middle of a native call: node give-up.mjs ADDON (time-out|close) (thread|process). Prints what happened, as JSON.
import { firstValueFrom, switchMap } from 'rxjs';
import { openPool } from '../../dist/index.js';

const [, , addon, how, isolation] = process.argv;
const pool = openPool(new URL('./addon.worker.mjs', import.meta.url), { size: 1, grace: 0, isolation });
// The native call may return before the next worker has started, so look each time that a worker changes.
let lingering = 0;
pool.quorum$.pipe(switchMap(() => pool.status$)).subscribe((status) => {
  lingering = Math.max(lingering, status.lingering ?? 0);
});
// To load the add-on can take longer than the time limit.
await pool.run({ addon });
let error;
let next;
if (how === 'close') await pool.run({ action: 'call' });
else {
  error = await pool.run({ action: 'call and wait' }, { timeout: 200 }).catch(({ name }) => name);
  next = await pool.run({});
}
const { lostWorkers } = await firstValueFrom(pool.status$);
await pool.close();
console.log(JSON.stringify({ error, next, lostWorkers, lingering }));
