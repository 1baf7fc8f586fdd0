// Opens a pool whose only worker is in a loop that never ends, prints the id of its process, and waits to be killed.
import { gate, withPool } from '../support.mjs';

await withPool({}, async (pool) => {
  const worker = await pool.run({ do: 'pid' });
  const running = gate();
  const endless = pool.run({ do: 'endless', gate: running.cells });
  await running.arrived(1);
  console.log(worker);
  await endless;
});
