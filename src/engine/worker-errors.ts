// Tells a stream that finished tasks may have lost work. A worker can show that long after the stream has ended.

import { filter, type Observable, takeUntil } from 'rxjs';
import type { PoolMonitor } from '../monitoring/status.js';
import type { Supervisor } from '../workers/supervisor.js';
import type { Shutdown } from './shutdown.js';

interface Parts {
  readonly workers: Supervisor;
  readonly shutdown: Shutdown;
  readonly monitor: PoolMonitor;
}

/** See `WorkerErrors`. */
export function workerErrors({ workers, shutdown, monitor }: Parts, of: 'all' | 'current'): Observable<unknown> {
  const firstLater = of === 'all' ? Infinity : workers.nextId;
  // The report of a crash waits for the tasks of its worker, so it can come after that worker is gone.
  const areGone = (): boolean =>
    !monitor.losses.isPending && !workers.all.some(({ id, link }) => link && id < firstLater);
  const gone$ = workers.events$.pipe(filter(({ type }) => type === 'removed' && of === 'current' && areGone()));
  return shutdown.workerErrors$.pipe(
    filter((id) => id < firstLater),
    takeUntil(gone$),
  );
}
