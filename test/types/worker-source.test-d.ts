import { Worker } from 'node:worker_threads';
import {
  createPool,
  fromThread,
  type Pool,
  type PoolObservable,
  pullFrom,
  solveWith,
  type WorkerOf,
  type WorkerSource,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolver, type SolverModule } from 'rearguard/worker';
import { type Observable, of } from 'rxjs';
import { expectTypeOf } from 'vitest';

type Sum = typeof import('./worker.js');
type Terms = { a: number; b: number };
const url = new URL('./worker.js', import.meta.url);
const factory = (): Worker => new Worker(url);
const worker: WorkerOf<Sum> = url;
const made: WorkerOf<Sum> = factory;
const tasks: WorkerOf<typeof import('./tasks.js')> = url;
const terms = [{ a: 1, b: 2 }];

// The task and result types are inferred from the worker file, whether the worker is a URL or a factory.
expectTypeOf(createPool(worker)).toEqualTypeOf<Pool<Terms, string>>();
expectTypeOf(createPool(made, { size: 2 })).toEqualTypeOf<Pool<Terms, string>>();
expectTypeOf(workerPool({ scheduler: terms, worker })).toEqualTypeOf<PoolObservable<string>>();
expectTypeOf(workerPool({ scheduler: of(...terms), worker: made })).toEqualTypeOf<PoolObservable<string>>();
expectTypeOf(of(...terms).pipe(solveWith(worker, { size: 2 }))).toEqualTypeOf<Observable<string>>();
workerPool({ scheduler: () => terms.values(), worker });
workerPool({ scheduler: fromThread(tasks, { upTo: 3 }), worker: made });
// @ts-expect-error: the worker file solves { a, b }
workerPool({ scheduler: of(1), worker: made });
// @ts-expect-error: b is missing
workerPool({ scheduler: [{ a: 1 }], worker });
// @ts-expect-error: another solver than that of the file
const _other: WorkerOf<Sum> = inlineWorker((n: number) => `${n}`);
const path: WorkerOf<Sum> = '/app/worker.js';
expectTypeOf(createPool(path)).toEqualTypeOf<Pool<Terms, string>>();
expectTypeOf(createPool('/app/worker.js')).toEqualTypeOf<Pool<unknown, unknown>>();
// A test double can replace the file.
const double: WorkerOf<Sum> = inlineWorker(({ a, b }: Terms) => `${a + b}`);
expectTypeOf(createPool(double)).toEqualTypeOf<Pool<Terms, string>>();

// The pool of a file, wherever its tasks come from and its results go.
const sums = createPool(worker);
expectTypeOf(sums.run({ a: 1, b: 2 })).toEqualTypeOf<Promise<string>>();
expectTypeOf(pullFrom(terms).pipe(solveWith(sums))).toEqualTypeOf<Observable<string>>();
expectTypeOf(pullFrom(pullFrom(terms).pipe(solveWith(sums)))).toExtend<AsyncIterable<string>>();
expectTypeOf(of(...terms).pipe(solveWith(sums))).toEqualTypeOf<Observable<string>>();
// @ts-expect-error: the worker file solves { a, b }
sums.run(1);
// @ts-expect-error: the worker file solves { a, b }
pullFrom([1]).pipe(solveWith(sums));
// @ts-expect-error: the worker file solves { a, b }
pullFrom(pullFrom(new Set([1])).pipe(solveWith(sums)));
// @ts-expect-error: the worker file solves { a, b }
of(1).pipe(solveWith(sums));
// @ts-expect-error: the scheduler file gives strings
pullFrom(fromThread<string>(url)).pipe(solveWith(sums));

// Explicit task and result types work for a URL and for a factory.
expectTypeOf(createPool<number, Date>(url)).toEqualTypeOf<Pool<number, Date>>();
expectTypeOf(createPool<number, Date>(factory)).toEqualTypeOf<Pool<number, Date>>();
expectTypeOf(workerPool<number, Date>({ scheduler: [1], worker: factory })).toEqualTypeOf<PoolObservable<Date>>();
expectTypeOf(of(1).pipe(solveWith<number, Date>(factory, { size: 2 }))).toEqualTypeOf<Observable<Date>>();
// @ts-expect-error: the source has a different task type
of('one').pipe(solveWith<number, Date>(url));
// Without type arguments, the types are unknown.
expectTypeOf(createPool(url)).toEqualTypeOf<Pool<unknown, unknown>>();
expectTypeOf(workerPool({ scheduler: [1], worker: url })).toEqualTypeOf<PoolObservable<unknown>>();
expectTypeOf(of(1).pipe(solveWith(url))).toEqualTypeOf<Observable<unknown>>();
// A worker source can be stored and passed around.
declare const sum: WorkerSource<Terms, string>;
expectTypeOf(createPool(sum)).toEqualTypeOf<Pool<Terms, string>>();
expectTypeOf(of(...terms).pipe(solveWith(sum))).toEqualTypeOf<Observable<string>>();

// From an inline function.
const length = (text: string): number => text.length;
expectTypeOf(createPool(inlineWorker(length))).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(workerPool({ scheduler: ['a'], worker: inlineWorker(length) })).toEqualTypeOf<PoolObservable<number>>();
expectTypeOf(of('a').pipe(solveWith(inlineWorker(length)))).toEqualTypeOf<Observable<number>>();
expectTypeOf(createPool(inlineWorker(async (text: string) => text.length))).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(inlineWorker(length))).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(exposeSolver(length))).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(of('a').pipe(solveWith(exposeSolver(length)))).toEqualTypeOf<Observable<number>>();
// A solver can accept a wider type than the tasks have.
expectTypeOf(
  workerPool({ scheduler: ['a'], worker: inlineWorker((task: string | number) => `${task}`) }),
).toEqualTypeOf<PoolObservable<string>>();
expectTypeOf(of('a').pipe(solveWith(inlineWorker((task: string | number) => `${task}`)))).toEqualTypeOf<
  Observable<string>
>();
// @ts-expect-error: the solver takes strings
workerPool({ scheduler: [1], worker: inlineWorker(length) });
// @ts-expect-error: the solver takes strings
of(1).pipe(solveWith(inlineWorker(length)));
// @ts-expect-error: the solver takes strings
of(1).pipe(solveWith(inlineWorker(length), { size: 1 }));
// @ts-expect-error: the solver takes strings
createPool(inlineWorker(length)).run(1);
// @ts-expect-error: a scheduler is not a solver
createPool({ tasks: () => [1] });

// The solver's own side.
expectTypeOf(exposeSolver(length)).toEqualTypeOf<SolverModule<string, number>>();
expectTypeOf(exposeSolver(length, { setup: () => undefined })).toEqualTypeOf<SolverModule<string, number>>();
exposeSolver((text: string, { enqueue }) => {
  // @ts-expect-error: a child task has the same type as its parent
  enqueue(1);
  return text;
});
// @ts-expect-error: no such hook
exposeSolver(length, { tearDown: () => undefined });
