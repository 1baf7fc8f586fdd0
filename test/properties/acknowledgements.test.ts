import * as fc from 'fast-check';
import {
  bufferCount,
  concatMap,
  filter,
  lastValueFrom,
  map,
  mergeMap,
  type Observable,
  type OperatorFunction,
  pipe,
  Subject,
  switchMap,
  takeUntil,
  takeWhile,
  tap,
  toArray,
} from 'rxjs';
import { expect, it } from 'vitest';
import { runs, runsMs } from '../support/property-runs.js';
import { journaledChunks, rowsIn, STOPPED, saveRows } from '../support/resumable-rows.js';

type Operator = OperatorFunction<unknown, unknown>;

const isWanted = (row: number): boolean => row % 4 !== 1;

/** No step removes a wanted row, wherever the edges of batches fall. */
const STEPS = {
  map: () => map((value) => [value]),
  filter: () => filter((value) => rowsIn(value).some(isWanted)),
  'split once': () => concatMap((value) => (Array.isArray(value) ? value : [value])),
  'split into rows': () => mergeMap(rowsIn),
  'split in reverse': () => switchMap((value) => rowsIn(value).reverse()),
  bufferCount: (size) => bufferCount(size),
  'large bufferCount': (size) => bufferCount(3 * size + 1),
  toArray: () => toArray(),
} satisfies Record<string, (size: number) => Operator>;

/** Each returns an operator that ends the job at a value. The save needs none. */
const STOPS = {
  'the save fails': () => pipe(),
  'an operator throws': (isBad) =>
    tap((value) => {
      if (isBad(value)) throw STOPPED;
    }),
  takeWhile: (isBad) => takeWhile((value) => !isBad(value)),
  takeUntil(isBad) {
    const stop$ = new Subject<void>();
    return pipe(
      tap((value) => isBad(value) && stop$.next()),
      takeUntil(stop$),
    );
  },
} satisfies Record<string, (isBad: (value: unknown) => boolean) => Operator>;

const keyOf = <T extends object>(table: T) => fc.constantFrom(...(Object.keys(table) as (keyof T)[]));

const jobs = fc.record({
  chunkSizes: fc.array(fc.nat(7), { minLength: 3, maxLength: 12 }),
  steps: fc.array(fc.tuple(keyOf(STEPS), fc.integer({ min: 1, max: 5 })), { minLength: 1, maxLength: 5 }),
  stop: fc.record({ how: keyOf(STOPS), step: fc.nat(5), row: fc.nat(100) }),
  concurrency: fc.integer({ min: 1, max: 3 }),
});

it(
  'a stopped and resumed job saves every row, whatever maps, filters, splits and batches them',
  async () => {
    const property = fc.asyncProperty(jobs, async ({ chunkSizes, steps, stop, concurrency }) => {
      let rowCount = 0;
      const chunks = chunkSizes.map((length) => Array.from({ length }, () => rowCount++));
      const job$ = journaledChunks(chunks);
      const through = (chain: Operator[]) => chain.reduce<Observable<unknown>>((values$, step) => step(values$), job$);
      const operators: Operator[] = steps.map(([name, size]) => STEPS[name](size));
      const badRow = stop.row % Math.max(1, rowCount);
      const stopper = STOPS[stop.how]((value) => rowsIn(value).includes(badRow));

      const first = await saveRows(through(operators.toSpliced(stop.step, 0, stopper)), {
        badRow: stop.how === 'the save fails' ? badRow : undefined,
        concurrency,
      });
      const saved = new Set([...first, ...(await saveRows(through(operators), { concurrency }))]);

      expect(chunks.flat().filter((row) => isWanted(row) && !saved.has(row))).toEqual([]);
      expect(await lastValueFrom(job$.pipe(toArray()))).toEqual([]);
    });
    await fc.assert(property, runs(2_000));
  },
  runsMs(240_000),
);
