import { createPool, type PoolOptions, type SolveOptions, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Observable } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect } from 'vitest';
import { solveOn } from '../../support/solve-on.js';

type Helpers = Parameters<Parameters<TestScheduler['run']>[0]>[0];
type Worker = ReturnType<typeof inlineWorker<string, string>>;
type Variant = (
  source$: Observable<string>,
  worker: Worker,
  poolOptions: PoolOptions,
  options?: SolveOptions<string, string>,
) => Observable<string>;

/** Runs a test in virtual time. One character is 1 ms; frames between the pool and its inline workers take no time. */
export const marbles = (test: (helpers: Helpers) => void) => (): void =>
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(test);

/** All ways to solve the values of an Observable. */
export const VARIANTS: [string, Variant][] = [
  [
    'solveWith(pool)',
    (source$, worker, poolOptions, options) => source$.pipe(solveWith(createPool(worker, poolOptions), options)),
  ],
  [
    'solveWith(worker)',
    (source$, worker, poolOptions, options) => source$.pipe(solveWith(worker, { ...poolOptions, ...options })),
  ],
  [
    'workerPool()',
    (source$, worker, poolOptions, options) => workerPool({ ...poolOptions, ...options, scheduler: source$, worker }),
  ],
  [
    'pullFrom() and solveWith(pool)',
    (source$, worker, poolOptions, options) => solveOn(createPool(worker, poolOptions), source$, options),
  ],
];

/** Creates a solver that works like the projection of `mergeMap`: each task names the Observable of its results. */
export const project = (inners: Readonly<Record<string, Observable<string>>>): Worker =>
  inlineWorker((name: string) => inners[name] as Observable<string>);

export const upper: Worker = inlineWorker((letter: string) => letter.toUpperCase());

/** A solver that fails at `x`. */
export const noX: Worker = inlineWorker((letter: string) => {
  if (letter === 'x') throw new RangeError('no x');
  return letter.toUpperCase();
});

/** Matches an error with this name and these fields. */
export const error = (name: string, fields: object = {}): unknown => expect.objectContaining({ name, ...fields });

/** What a variant emits for an error of its source. In marbles, that error is `'error'` by default. */
export const sourceErrorOf = (variant: string, cause = 'error'): unknown =>
  variant === 'workerPool()' ? error('SourceError', { cause }) : cause;
