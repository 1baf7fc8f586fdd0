import { once } from 'node:events';

// This stands in for the inputs and the databases of two tenants, named "slow" and "fast".
const counts = { slow: { read: 0, saved: 0 }, fast: { read: 0, saved: 0 } };
export type Tenant = keyof typeof counts;

const shutdown = Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);

/** Returns the tenant's next task. There is always another. */
export function nextTask(tenant: Tenant) {
  counts[tenant].read++;
  return 100;
}

/** The slow tenant's saves wait for a signal. SIGTERM is sent after 10,000 rows of the fast one. */
export async function save(tenant: Tenant, rows: number[]) {
  const { slow, fast } = counts;
  if (tenant === 'slow') await shutdown;
  counts[tenant].saved += rows.length;
  if (tenant === 'fast' && fast.saved === 10_000) {
    console.log(`fast has saved ${fast.saved} rows, and slow ${slow.saved}`);
    console.log(`slow has read ${slow.read < 2_000 ? 'fewer' : 'more'} than 2000 tasks`);
    console.log('sending SIGTERM');
    process.kill(process.pid, 'SIGTERM');
  }
}

/** Prints how many tasks were read, but have no saved result. */
export function printUnsaved() {
  for (const [tenant, { read, saved }] of Object.entries(counts)) {
    console.log(`${tenant} has ${read - saved} unsaved rows`);
  }
}
