import { createPool, type PoolObservable, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, type Observable, of } from 'rxjs';

// The emitted type is never inferred from the assignment target.
const pool = createPool(inlineWorker((text: string) => text.length));
// @ts-expect-error: the results are numbers
const _solved$: Observable<string> = pullFrom(['a']).pipe(solveWith(pool));
// @ts-expect-error: the results are numbers
const _iterated: AsyncIterable<string> = pullFrom(pullFrom(['a']).pipe(solveWith(pool)));
// @ts-expect-error: the results are numbers
const _workerPool$: PoolObservable<string> = workerPool({
  scheduler: ['a'],
  worker: inlineWorker((text: string) => text.length),
});
// @ts-expect-error: the results are numbers
const _onPool$: Observable<string> = of('a').pipe(solveWith(pool));
// @ts-expect-error: the results are numbers
const _onWorker$: Observable<string> = of('a').pipe(solveWith(inlineWorker((text: string) => text.length)));
// @ts-expect-error: the results are numbers
const _last: Promise<string> = lastValueFrom(pullFrom(['a']).pipe(solveWith(pool)));
// @ts-expect-error: the results are numbers
const _returned = (): Observable<string> => pullFrom(['a']).pipe(solveWith(pool));
