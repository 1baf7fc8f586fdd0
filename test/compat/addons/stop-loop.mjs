// Lets five tasks time out that loop over `readFile` and bcrypt. Once no thread is left, it prints as JSON their errors,
// and how many threads have exited by themselves.
import { createPool } from '../../../dist/node/index.js';

const pool = createPool(new URL('./addon.worker.mjs', import.meta.url), { size: 1, gracePeriod: 0 });
const exited = new Int32Array(new SharedArrayBuffer(4));
const errors = [];
// Each timeout meets the loop at another point.
for (const timeout of [200, 215, 230, 245, 260]) {
  await pool.run({ addon: 'bcrypt' });
  errors.push(await pool.run({ addon: 'bcrypt', action: 'loop', exited }, { timeout }).catch(({ name }) => name));
}
await pool.close();
process.on('exit', () => console.log(JSON.stringify({ errors, exits: exited[0] })));
