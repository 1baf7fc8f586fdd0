import { type WorkerOf, workerPool } from 'rearguard';
import { firstValueFrom } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  *scheduler() {
    for (;;) yield 'there is always one more';
  },
  worker,
});

let results = 0;
counts$.subscribe({
  next: () => {
    if (++results === 1_000) counts$.drain();
  },
  complete: async () => {
    const { phase, pulled } = await firstValueFrom(counts$.status$);
    console.log(`${phase}: every task that was pulled has its result: ${pulled === results}`);
  },
});
