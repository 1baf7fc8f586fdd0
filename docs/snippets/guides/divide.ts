import { type WorkerOf, workerPool } from 'rearguard';

const worker: WorkerOf<typeof import('./divide.worker.js')> = new URL('./divide.worker.js', import.meta.url);

workerPool({
  scheduler: [7, 8, 0, 9],
  worker,
  size: 1,
  ordered: true,
  onOutcome(outcome) {
    if (outcome.status === 'cancelled') return;
    const what = outcome.status === 'done' ? outcome.value.join(', remainder ') : outcome.error.cause;
    console.log(`worker ${outcome.workerId}: 100 / ${outcome.task} = ${what}`);
  },
}).subscribe();
