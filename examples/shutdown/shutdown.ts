import { drainOnSignals, type WorkerOf, workerPool } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  *scheduler() {
    for (;;) yield 'there is always one more';
  },
  worker,
  onInterrupted({ message, pulled, done, cancelledTasks }) {
    console.log(message);
    console.log(`nothing is missing: ${pulled === done + cancelledTasks.length}`);
  },
});

drainOnSignals(counts$, { timeout: 10_000 });

let results = 0;
counts$.subscribe(() => {
  if (++results === 1) console.log('working');
});
