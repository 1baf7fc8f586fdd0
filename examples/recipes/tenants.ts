import { batch, createPool, mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, mergeMap, Subject } from 'rxjs';
import type solver from './primes.worker.ts';
import { nextTask, printUnsaved, save, type Tenant } from './tenant-database.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const pool = createPool(worker, { queueCapacity: 200 });
const tenants$ = new Subject<Tenant>();
let isStopping = false;

function* tasksOf(tenant: Tenant) {
  while (!isStopping) yield nextTask(tenant);
}

// With `groupBy`, all tenants would share one input, and one stalled save would pause them all.
function pipelineOf(tenant: Tenant) {
  return pullFrom(tasksOf(tenant)).pipe(
    solveWith(pool),
    batch({ count: 100 }),
    mapAsync((rows) => save(tenant, rows)),
  );
}

// End the sources first, and close the pool last. `drainOnSignals` would make a `solveWith` inside
// `mergeMap` fail with a `PoolClosedError`.
function stop(): void {
  isStopping = true;
  tenants$.complete();
}

process.once('SIGINT', stop).once('SIGTERM', stop);

const finished = lastValueFrom(tenants$.pipe(mergeMap(pipelineOf)), { defaultValue: undefined });
tenants$.next('slow');
tenants$.next('fast');

try {
  await finished;
} finally {
  await pool.close();
}
printUnsaved();
