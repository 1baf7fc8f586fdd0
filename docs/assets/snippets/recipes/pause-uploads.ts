import { mapAsync, pullFrom, RetryAfterError, solveWith, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.js', import.meta.url);
let isPaused = false;

async function upload(primes: number) {
  if (isPaused) throw new RetryAfterError(200);
  console.log(`uploaded ${primes}`); // Send the result here.
  if (primes === 4) pauseForOneSecond(); // This stands in for a pause button.
}

function pauseForOneSecond() {
  isPaused = true;
  console.log('paused');
  setTimeout(() => {
    isPaused = false;
    console.log('resumed');
  }, 1_000);
}

pullFrom([10, 100, 1_000])
  .pipe(solveWith(worker, { ordered: true }), mapAsync(upload, { timeout: 500 }))
  .subscribe();
