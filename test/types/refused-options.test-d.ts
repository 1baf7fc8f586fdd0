import {
  createPool,
  namedSolver,
  type Pool,
  type SolveOptions,
  solveWith,
  spreadArgs,
  type WorkerSource,
  withPayload,
  workerPool,
} from 'rearguard';
import { remote } from 'rearguard/nats';

declare const worker: WorkerSource<string, number>;
const pool = createPool(worker);
const machines = remote({ connection: 'localhost', name: 'words' });
const sized = { size: 2, ordered: true };

solveWith(worker, sized);
solveWith(withPayload(worker, String), sized);
solveWith<string, number>(pool, { ordered: true });
createPool(machines, { concurrencyPerWorker: 8, queueCapacity: 8 });
export const annotated: WorkerSource<number, number> = withPayload(pool, (n: number) => `${n}`);
export const forward = <T, R>(to: Pool<T, R>, options: SolveOptions<T, R>) => solveWith(to, options);

// @ts-expect-error: the pool has its size
solveWith(pool, { size: 2 });
// @ts-expect-error: also in a variable
solveWith(pool, sized);
// @ts-expect-error: also behind an adapter
solveWith(withPayload(pool, String), { isolation: 'process' });
// @ts-expect-error: each machine sets it
solveWith(machines, { workerData: 1 });
// @ts-expect-error: each machine sets it
workerPool({ scheduler: [1], worker: namedSolver(machines, 'count'), isolation: 'process' });
// @ts-expect-error: an adapted pool is not a worker
workerPool({ scheduler: ['a'], worker: withPayload(pool, (text: string) => text) });
// @ts-expect-error: only calls have this limit
workerPool({ scheduler: ['a'], worker, maxQueue: 1 });
// @ts-expect-error: a pool is not a worker
workerPool({ scheduler: ['a'], worker: pool });
// @ts-expect-error: a pool is not a worker
spreadArgs(pool);
