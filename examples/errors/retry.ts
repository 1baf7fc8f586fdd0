import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './flaky.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./flaky.worker.ts', import.meta.url);

const pages$ = workerPool({
  scheduler: ['calm', 'busy', 'down', 'missing'],
  worker,
  ordered: true,
  retry: {
    count: 2,
    delay: (_error, retryCount) => 10 * 2 ** retryCount, // 20 ms, then 40 ms
    shouldRetry: (error) => (error as { status?: number }).status === 503,
  },
  deadLetters: ({ task, attempts }) => console.log(`Gave up on ${task}, at attempt ${attempts}`),
});

pages$.subscribe((page) => console.log(`Fetched ${page}`));
