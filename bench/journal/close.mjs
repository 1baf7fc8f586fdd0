import { startClocks } from '../support/measurement.mjs';
import { callsOn, rollCall } from '../support/roll-call.mjs';

export const SIZE = 2;

/** Returns the times of a job plus those of closing its pool. The roll call does not count. */
export async function closeAfterRollCall(pool, times) {
  await rollCall(SIZE, callsOn(pool));
  const readClocks = startClocks();
  await pool.close();
  return Object.fromEntries(Object.entries(readClocks()).map(([name, ms]) => [name, times[name] + ms]));
}
