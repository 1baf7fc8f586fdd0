// Prints the results of 200 tasks, of which one has a fault: node pool.mjs ISOLATION [FAULT]
import { workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';

const [isolation, fault] = process.argv.slice(2);
const pool$ = workerPool({
  scheduler: Array.from({ length: 200 }, (_, n) => (n === 100 ? { n, fault } : { n })),
  worker: new URL('./square.worker.mjs', import.meta.url),
  size: 2,
  ordered: true,
  isolation,
});
console.log(JSON.stringify(await lastValueFrom(pool$.pipe(toArray()))));
