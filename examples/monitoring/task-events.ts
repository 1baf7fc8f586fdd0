import { createPool, type WorkerOf } from 'rearguard';
import { finalize } from 'rxjs';
import type solver from './pages.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./pages.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

pool
  .runWithProgress$<number>(4)
  .pipe(finalize(() => pool.close()))
  .subscribe((event) => {
    if (event.type === 'started') console.log(`Attempt ${event.attempt}`);
    if (event.type === 'progress') console.log(`${event.progress * 100}%`);
    if (event.type === 'result') console.log(event.result);
  });
