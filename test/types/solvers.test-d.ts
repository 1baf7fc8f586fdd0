import { Worker } from 'node:worker_threads';
import {
  createPool,
  drainOnSignals,
  type NamedResult,
  type NamedTask,
  namedSolver,
  type Pool,
  type PoolObservable,
  pullFrom,
  sharedPool,
  solveWith,
  type WorkerOf,
  withPayload,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolver, exposeSolvers } from 'rearguard/worker';
import { type Observable, of } from 'rxjs';
import { expectTypeOf } from 'vitest';

const named = exposeSolvers({
  text: async (n: number, { attempt }) => String(n + attempt),
  words: (text: string) => text.split(' '),
  *digits(text: string) {
    yield Number(text);
  },
});
type Named = { default: typeof named };
const url = new URL('./named.js', import.meta.url);
const worker: WorkerOf<Named> = url;
const factory: WorkerOf<Named> = () => new Worker(url);
const pool = createPool(worker);

drainOnSignals(pool);
expectTypeOf(createPool(worker)).toEqualTypeOf(pool);
expectTypeOf(createPool(factory)).toEqualTypeOf(pool);
expectTypeOf(createPool(named)).toEqualTypeOf(pool);
expectTypeOf(sharedPool('named', () => createPool(worker))).toEqualTypeOf(pool);
expectTypeOf(
  createPool(inlineWorker({ half: (n: number) => n / 2 }))
    .solver('half')
    .run(1),
).toEqualTypeOf<Promise<number>>();
const _written: Pool<never, never, { words(text: string): string[] }> = createPool(
  exposeSolvers({ words: named.solvers.words }),
);
expectTypeOf(
  workerPool({
    scheduler: [new Date()],
    worker: withPayload(namedSolver(worker, 'text'), (date: Date) => date.getTime()),
  }),
).toEqualTypeOf<PoolObservable<string>>();
expectTypeOf(of(new Date()).pipe(solveWith(withPayload(pool.solver('text'), (date) => date.getTime())))).toEqualTypeOf<
  Observable<string>
>();
expectTypeOf(pool.solver('text').run(1, { timeout: 1 })).toEqualTypeOf<Promise<string>>();
expectTypeOf(pool.solver('words').run('')).toEqualTypeOf<Promise<string[]>>();
expectTypeOf(pullFrom(['']).pipe(solveWith(pool.solver('digits')))).toEqualTypeOf<Observable<number>>();
expectTypeOf(
  pullFrom([1]).pipe(solveWith(pool.solver('text'), { processResult: (text, n) => text.length > n })),
).toEqualTypeOf<Observable<boolean>>();
expectTypeOf(workerPool({ scheduler: [1], worker: namedSolver(worker, 'text') })).toEqualTypeOf<
  PoolObservable<string>
>();
expectTypeOf(
  workerPool({
    scheduler: (from) => [from],
    worker: namedSolver(worker, 'text'),
    processResult: (text) => text.length,
  }),
).toEqualTypeOf<PoolObservable<number>>();
expectTypeOf(of(1).pipe(solveWith(pool.solver('text')))).toEqualTypeOf<Observable<string>>();
expectTypeOf(of(1).pipe(solveWith(namedSolver(worker, 'text'), { size: 1 }))).toEqualTypeOf<Observable<string>>();
expectTypeOf(of(1).pipe(solveWith(namedSolver(factory, 'text')))).toEqualTypeOf<Observable<string>>();

// @ts-expect-error: no such solver
void pool.solver('other').run(1);
// @ts-expect-error: the task of another solver
void pool.solver('text').run('');
// @ts-expect-error: no solver
void pool.run(1);
// @ts-expect-error: the task of another solver
void pool.solver('text').run('');
// @ts-expect-error: no such solver
pullFrom([1]).pipe(solveWith(pool.solver('other')));
// @ts-expect-error: the tasks of another solver
pullFrom([1]).pipe(solveWith(pool.solver('words')));
// @ts-expect-error: no such solver
workerPool({ scheduler: [1], worker: namedSolver(worker, 'other') });
// @ts-expect-error: no such solver
workerPool({ scheduler: [1], worker: namedSolver(factory, 'other') });
// @ts-expect-error: no solver
of(1).pipe(solveWith(pool));
// @ts-expect-error: no solver
workerPool({ scheduler: [1], worker: named });
// @ts-expect-error: no solver
workerPool({ scheduler: [1], worker });
// @ts-expect-error: the tasks of another solver
workerPool({ scheduler: [1], worker: namedSolver(worker, 'words') });
// @ts-expect-error: the tasks of another solver
of(1).pipe(solveWith(pool.solver('words')));

// The task and the result of a named solver have exported types.
type Solvers = { words: (text: string) => string[] };
expectTypeOf<NamedTask<Solvers, 'words'>>().toEqualTypeOf<string>();
expectTypeOf<NamedResult<Solvers, 'words'>>().toEqualTypeOf<string[]>();

// A worker file can pass a task on to the solver of another.
const other = exposeSolver((n: number) => n * 2);
const delegating = exposeSolver((task: number, context) => other.solve(task, context));
expectTypeOf(createPool(delegating).run(1)).toEqualTypeOf<Promise<number>>();
