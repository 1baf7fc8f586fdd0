import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './divide.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./divide.worker.ts', import.meta.url);

workerPool({
  scheduler: [7, 8, 0, 9],
  worker,
  size: 1,
  ordered: true,
  onOutcome(outcome) {
    if (outcome.status === 'cancelled') return;
    const what = outcome.status === 'done' ? outcome.value.join(', remainder ') : outcome.error.message;
    console.log(`worker ${outcome.workerId}: 100 / ${outcome.task} = ${what}`);
  },
}).subscribe();
