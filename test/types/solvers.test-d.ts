import { Worker } from 'node:worker_threads';
import {
  createPool,
  drainOnSignals,
  type PausableObservable,
  type Pool,
  type PoolObservable,
  pullFrom,
  sharedPool,
  solveWith,
  type WorkerOf,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolvers } from 'rearguard/worker';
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
expectTypeOf(createPool(inlineWorker({ half: (n: number) => n / 2 })).call.half(1)).toEqualTypeOf<Promise<number>>();
const _written: Pool<never, never, { words(text: string): string[] }> = createPool(
  exposeSolvers({ words: named.solvers.words }),
);
expectTypeOf(
  workerPool({ scheduler: [new Date()], worker, solver: 'text', payload: (date) => date.getTime() }),
).toEqualTypeOf<PoolObservable<string>>();
expectTypeOf(of(new Date()).pipe(solveWith(pool, { solver: 'text', payload: (date) => date.getTime() }))).toEqualTypeOf<
  Observable<string>
>();
expectTypeOf(pool.call.text(1, { timeout: 1 })).toEqualTypeOf<Promise<string>>();
expectTypeOf(pool.run('', { solver: 'words' })).toEqualTypeOf<Promise<string[]>>();
expectTypeOf(pullFrom(['']).pipe(solveWith(pool, { solver: 'digits' }))).toEqualTypeOf<PausableObservable<number>>();
expectTypeOf(
  pullFrom([1]).pipe(solveWith(pool, { solver: 'text', processResult: (text, n) => text.length > n })),
).toEqualTypeOf<PausableObservable<boolean>>();
expectTypeOf(workerPool({ scheduler: [1], worker, solver: 'text' })).toEqualTypeOf<PoolObservable<string>>();
expectTypeOf(
  workerPool({ scheduler: (from) => [from], worker, solver: 'text', processResult: (text) => text.length }),
).toEqualTypeOf<PoolObservable<number>>();
expectTypeOf(of(1).pipe(solveWith(pool, { solver: 'text' }))).toEqualTypeOf<Observable<string>>();
expectTypeOf(of(1).pipe(solveWith(worker, { solver: 'text', size: 1 }))).toEqualTypeOf<Observable<string>>();
expectTypeOf(of(1).pipe(solveWith(factory, { solver: 'text' }))).toEqualTypeOf<Observable<string>>();

// @ts-expect-error: no such solver
void pool.call.other(1);
// @ts-expect-error: the task of another solver
void pool.call.text('');
// @ts-expect-error: no solver
void pool.run(1);
// @ts-expect-error: the task of another solver
void pool.run('', { solver: 'text' });
// @ts-expect-error: no such solver
pullFrom([1]).pipe(solveWith(pool, { solver: 'other' }));
// @ts-expect-error: the tasks of another solver
pullFrom([1]).pipe(solveWith(pool, { solver: 'words' }));
// @ts-expect-error: no such solver
workerPool({ scheduler: [1], worker, solver: 'other' });
// @ts-expect-error: no such solver
workerPool({ scheduler: [1], worker: factory, solver: 'other' });
// @ts-expect-error: no solver
of(1).pipe(solveWith(pool));
// @ts-expect-error: no solver
workerPool({ scheduler: [1], worker: named });
// @ts-expect-error: no solver
workerPool({ scheduler: [1], worker });
// @ts-expect-error: the tasks of another solver
workerPool({ scheduler: [1], worker, solver: 'words' });
// @ts-expect-error: the tasks of another solver
of(1).pipe(solveWith(pool, { solver: 'words' }));
// @ts-expect-error: an open pool has its crew
solveWith(pool, { solver: 'text', size: 1 });
