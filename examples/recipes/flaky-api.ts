import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './fetch.worker.ts';
import { flakyServer } from './flaky-server.ts';

const api = await flakyServer();

function* urls() {
  for (let customer = 1; customer <= 20; customer++) yield `${api.url}/customers/${customer}`;
}

interface HttpError {
  readonly status?: number;
}

const worker: WorkerOf<typeof solver> = new URL('./fetch.worker.ts', import.meta.url);
const customers$ = workerPool({
  scheduler: urls,
  worker,
  size: 1,
  concurrencyPerWorker: 8,
  rate: { limit: 10, interval: 250 },
  timeout: 5_000,
  retry: {
    count: 3,
    shouldRetry: (error) => ![400, 401, 403, 404].includes((error as HttpError).status ?? 0),
    delay: (_error, retryCount) => 100 * 2 ** retryCount * Math.random(),
  },
  deadLetters: ({ task, error }) => console.log(`${task.replace(api.url, '')}: ${error.message}`),
});

const customers = await lastValueFrom(customers$.pipe(toArray()));
console.log(`${customers.length} customers`);
api.close();
