// Prints the results or the error of a run whose scheduler is a process: node scheduler.mjs [FAULT]
import { fromProcess, workerPool } from 'rearguard';
import { toArray } from 'rxjs';

workerPool({
  scheduler: fromProcess(new URL('./tasks.worker.mjs', import.meta.url), { fault: process.argv[2] }),
  worker: new URL('./square.worker.mjs', import.meta.url),
  size: 1,
  ordered: true,
})
  .pipe(toArray())
  .subscribe({ next: (results) => console.log(JSON.stringify(results)), error: ({ name }) => console.log(name) });
