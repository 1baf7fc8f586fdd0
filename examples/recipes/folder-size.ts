// This shows child tasks, not a speed-up: adding up sizes is too little work to need a pool.
import { type WorkerOf, workerPool } from 'rearguard';
import { reduce } from 'rxjs';
import type solver from './folder.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./folder.worker.ts', import.meta.url);

// The Observable also emits the results of the child tasks, and completes after the last of them.
workerPool({ scheduler: [process.argv[2] ?? '.'], worker })
  .pipe(reduce((total, bytes) => total + bytes, 0))
  .subscribe((total) => console.log(`${total} bytes`));
