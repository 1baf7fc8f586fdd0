import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { drainOnSignals, type WorkerOf, workerPool } from 'rearguard';
import type solver from '../primes.worker.ts';

/** Simulates a queue of jobs that is never empty. */
async function* jobs() {
  for (let job = 1; ; job++) yield 10_000 + (job % 10);
}

const worker: WorkerOf<typeof solver> = new URL('../primes.worker.ts', import.meta.url);
const primes$ = workerPool({
  scheduler: jobs,
  worker,
  queueCapacity: 8,
  stopTimeout: 5_000,
  onInterrupted({ pulled }) {
    console.log(`drained: every job that was taken is done: ${pulled === done}`);
  },
});

// On SIGTERM: take no new jobs, finish those already taken and stop the workers, all within 20 s.
drainOnSignals(primes$, { timeout: 20_000, waiting: 'finish' });

const health = createServer(({ url }, response) => {
  const { phase, workers } = primes$.status;
  // The phase is already 'running' while the workers load their file, which may yet fail.
  const hasWorker = workers.some(({ state }) => state === 'idle' || state === 'busy');
  const healthy = url === '/ready' ? phase === 'running' && hasWorker : phase !== 'failed';
  response.writeHead(healthy ? 200 : 503).end(phase);
});
health.listen(Number(process.argv[2] ?? 8080), '0.0.0.0', () => {
  console.log(`health on port ${(health.address() as AddressInfo).port}`);
});

let done = 0;
primes$.subscribe({
  next: () => {
    done++;
  },
  complete: () => health.close(),
  error(error) {
    health.close();
    console.error(error);
    process.exitCode = 1;
  },
});
