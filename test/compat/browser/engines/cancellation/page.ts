import { createPool, type PoolOptions, solveWith } from 'rearguard';
import { firstValueFrom, from, map, of, Subject, startWith, switchMap, takeUntil } from 'rxjs';

/** With this `stopTimeout`, only the grace period can end a blocked worker. */
const OPTIONS = { size: 1, stopTimeout: 3_600_000 };

const blocking$ = new Subject<void>();
const terminated$ = new Subject<void>();

class WatchedWorker extends Worker {
  constructor() {
    super('/search.worker.js', { type: 'module' });
    this.addEventListener('message', ({ data }) => data === 'blocking' && blocking$.next());
  }

  override terminate(): void {
    super.terminate();
    terminated$.next();
  }
}
const worker = (): Worker => new WatchedWorker();

export async function switchesQuery(options: PoolOptions, tasksPerQuery: number): Promise<string> {
  const pool = createPool<string, string>(worker, { ...OPTIONS, ...options });
  const results$ = blocking$.pipe(
    map(() => 'newest'),
    startWith('endless'),
    switchMap((query) => from(new Array<string>(tasksPerQuery).fill(query)).pipe(solveWith(pool))),
  );
  return firstValueFrom(results$).finally(() => pool.close());
}

export async function abortsCall(): Promise<string> {
  const pool = createPool<string, string>(worker, OPTIONS);
  const controller = new AbortController();
  pool.run('endless', { signal: controller.signal }).catch(() => undefined);
  await firstValueFrom(blocking$);
  controller.abort();
  return pool.run('newest').finally(() => pool.close());
}

export async function unsubscribesFromOwnPool(): Promise<string> {
  of('endless').pipe(solveWith(worker, OPTIONS), takeUntil(blocking$)).subscribe();
  await firstValueFrom(terminated$);
  return 'terminated';
}

export async function locksOfRunningPool(): Promise<LockManagerSnapshot> {
  const pool = createPool<string, string>(worker, OPTIONS);
  await pool.run('first');
  return navigator.locks.query().finally(() => pool.close());
}
