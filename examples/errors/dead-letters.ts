import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './flaky.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./flaky.worker.ts', import.meta.url);

const pages$ = workerPool({
  scheduler: ['calm', 'busy', 'down', 'missing'],
  worker,
  ordered: true,
  deadLetters: ({ task, error }) => console.log(`Gave up on ${task}: ${error.message}`),
});

pages$.subscribe((page) => console.log(`Fetched ${page}`));
