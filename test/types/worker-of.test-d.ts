import {
  createPool,
  type Pool,
  type PoolObservable,
  pullFrom,
  solveWith,
  type WorkerOf,
  type WorkerSource,
  workerPool,
} from 'rearguard';
import { type Observable, of } from 'rxjs';
import { expectTypeOf } from 'vitest';

type Sum = typeof import('./worker.js');
type Terms = { a: number; b: number };
const url = new URL('./worker.js', import.meta.url);
const scheduler = [{ a: 1, b: 2 }];

// A worker that has the types of its file: everything else is inferred.
const worker: WorkerOf<Sum> = url;
const factory: WorkerOf<Sum> = () => new Worker(url);
for (const each of [worker, factory]) {
  expectTypeOf(createPool(each)).toEqualTypeOf<Pool<Terms, string>>();
  expectTypeOf(workerPool({ scheduler, worker: each })).toEqualTypeOf<PoolObservable<string>>();
  expectTypeOf(workerPool({ scheduler, worker: each, processResult: (sum) => sum.length })).toEqualTypeOf<
    PoolObservable<number>
  >();
  expectTypeOf(of(...scheduler).pipe(solveWith(each, { size: 2, processResult: (sum) => [sum] }))).toEqualTypeOf<
    Observable<string[]>
  >();
}
expectTypeOf(createPool(worker)).toEqualTypeOf<Pool<Terms, string>>();
expectTypeOf(createPool(factory)).toEqualTypeOf<Pool<Terms, string>>();
// @ts-expect-error: the worker file solves { a, b }
workerPool({ scheduler: [1], worker });
// @ts-expect-error: the worker file solves { a, b }
workerPool<number, string>({ scheduler: [1], worker });
// @ts-expect-error: the file has no solver
const _forgotten: WorkerOf<typeof import('./no-solver.js')> = url;

// Literals keep their types.
declare const steps: WorkerSource<{ do: 'wait'; ms: number } | { do: 'exit' }, void>;
workerPool({ scheduler: [{ do: 'exit' }], worker: steps, key: (step) => step.do === 'wait' && step.ms });
pullFrom([{ do: 'exit' }, { do: 'wait', ms: 1 }] as const).pipe(solveWith(createPool(steps)));

// Generic user functions work for any task and result type.
export function solveAll<T, R>(tasks: Iterable<T>, solver: WorkerSource<T, R>): PoolObservable<R> {
  const pool: Pool<T, R> = createPool(solver, { size: 2 });
  const _solved$: Observable<R> = of(...tasks).pipe(solveWith(pool, { ordered: true }));
  const _alone$: Observable<R> = of(...tasks).pipe(solveWith(solver, { size: 2 }));
  return workerPool({ scheduler: tasks, worker: solver });
}

declare const Worker: new (url: URL) => { postMessage(data: unknown): void };
