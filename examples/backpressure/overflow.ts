import { pullFrom, type WorkerOf, workerPool } from 'rearguard';
import { firstValueFrom, Subject } from 'rxjs';
import type solver from './words.worker.ts';

const readings$ = new Subject<string>();

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: pullFrom(readings$, { overflow: { strategy: 'drop-oldest', limit: 5 } }),
  worker,
  size: 1,
});

counts$.subscribe({
  complete: async () => {
    const { pulled, dropped } = await firstValueFrom(counts$.status$);
    console.log(`${pulled} pulled, ${dropped} dropped`);
  },
});

for (let reading = 1; reading <= 100; reading++) readings$.next(`reading number ${reading}`);
readings$.complete();
