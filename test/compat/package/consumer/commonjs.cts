import { createPool, type OptionError, type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';

declare const __filename: string;

const worker: WorkerOf<typeof import('./commonjs.worker.cjs')> = new URL('commonjs.worker.cjs', `file://${__filename}`);
const pool = createPool(worker, { size: 1 });
const doubled$ = workerPool({
  scheduler: [2, 3],
  worker,
  size: 1,
  processResult: (square) => `2 × ${square.toFixed()}`,
});

async function main(): Promise<void> {
  const one: number = await pool.run(1);
  const others: string[] = await lastValueFrom(doubled$.pipe(toArray()));
  console.log([one, ...others].join(', '));
}

main()
  .catch((error: OptionError) => console.log(error.message))
  .finally(() => pool.close());
