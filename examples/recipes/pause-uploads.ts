import { mapAsync, pullFrom, RetryAfterError, solveWith, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
let isPaused = false;

async function upload(primes: number) {
  // `pool.pause()` would not stop the uploads of buffered results, and waiting here would count
  // towards `timeout`. A graceful shutdown waits for paused uploads, so end the pause then.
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
