import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './picky.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./picky.worker.js', import.meta.url);

workerPool({
  scheduler: ['one', 'far too long for it', 'two'],
  worker,
  ordered: true,
  onOutcome(outcome) {
    console.log(outcome.index, outcome.status, outcome.status === 'done' ? outcome.value : '');
  },
}).subscribe();
