import { createPool, type Pool, type PoolObservable, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolver, type SolverModule } from 'rearguard/worker';
import { EMPTY, from, interval, map, type Observable, of, throwError } from 'rxjs';
import { expectTypeOf } from 'vitest';

function* letters(word: string): Generator<string, number> {
  yield* word;
  return word.length;
}
async function* lettersLater(word: string): AsyncGenerator<string> {
  yield* word;
}
const codes = (word: string): Observable<number> => from(word).pipe(map((letter) => letter.charCodeAt(0)));

// The result type is the element type, for every entry point and consumer.
expectTypeOf(createPool(inlineWorker(letters))).toEqualTypeOf<Pool<string, string>>();
expectTypeOf(createPool(inlineWorker(lettersLater))).toEqualTypeOf<Pool<string, string>>();
expectTypeOf(createPool(inlineWorker(codes))).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(inlineWorker(async (word: string) => codes(word)))).toEqualTypeOf<Pool<string, number>>();
expectTypeOf(createPool(inlineWorker(async (word: string) => letters(word)))).toEqualTypeOf<Pool<string, string>>();
expectTypeOf(workerPool({ scheduler: ['a'], worker: inlineWorker(codes) })).toEqualTypeOf<PoolObservable<number>>();
expectTypeOf(workerPool({ scheduler: ['a'], worker: inlineWorker(letters) })).toEqualTypeOf<PoolObservable<string>>();
expectTypeOf(of('a').pipe(solveWith(inlineWorker(codes)))).toEqualTypeOf<Observable<number>>();
expectTypeOf(of('a').pipe(solveWith(inlineWorker(lettersLater)))).toEqualTypeOf<Observable<string>>();
expectTypeOf(of('a').pipe(solveWith(createPool(inlineWorker(codes))))).toEqualTypeOf<Observable<number>>();
expectTypeOf(pullFrom(pullFrom(['a']).pipe(solveWith(createPool(inlineWorker(codes)))))).toExtend<
  AsyncIterable<number>
>();
expectTypeOf(exposeSolver(letters)).toEqualTypeOf<SolverModule<string, string>>();
expectTypeOf(exposeSolver(lettersLater)).toEqualTypeOf<SolverModule<string, string>>();
expectTypeOf(exposeSolver(codes)).toEqualTypeOf<SolverModule<string, number>>();
expectTypeOf(inlineWorker(codes)).toEqualTypeOf<SolverModule<string, number>>();
// @ts-expect-error: what a generator returns is not a result
const _lengths: Pool<string, number> = createPool(inlineWorker(letters));
// @ts-expect-error: the generator takes words
of(1).pipe(solveWith(inlineWorker(letters)));

// Elements of several types.
expectTypeOf(
  createPool(
    inlineWorker(function* (n: number) {
      yield n;
      yield `${n}`;
    }),
  ),
).toEqualTypeOf<Pool<number, string | number>>();
expectTypeOf(createPool(inlineWorker((n: number) => of(n, null)))).toEqualTypeOf<Pool<number, number | null>>();
expectTypeOf(createPool(inlineWorker((n: number) => (n > 1 ? of(n) : EMPTY)))).toEqualTypeOf<Pool<number, number>>();
expectTypeOf(createPool(inlineWorker((n: number) => (n > 1 ? interval(n) : throwError(() => n))))).toEqualTypeOf<
  Pool<number, number>
>();
// An Observable or a generator of arrays: each array is a result.
expectTypeOf(createPool(inlineWorker((n: number) => of([n])))).toEqualTypeOf<Pool<number, number[]>>();
// A single result is not flattened.
expectTypeOf(createPool(inlineWorker((n: number) => [n]))).toEqualTypeOf<Pool<number, number[]>>();
expectTypeOf(createPool(inlineWorker((n: number) => new Map([[n, 'a']])))).toEqualTypeOf<
  Pool<number, Map<number, string>>
>();
expectTypeOf(createPool(inlineWorker((n: number) => new Float64Array(n)))).toEqualTypeOf<
  Pool<number, Float64Array<ArrayBuffer>>
>();

// The context has the solver's own type of task.
exposeSolver(function* (word: string, { enqueue, signal }) {
  expectTypeOf(enqueue).parameter(0).toEqualTypeOf<string>();
  expectTypeOf(signal).toEqualTypeOf<AbortSignal>();
  yield word;
});
