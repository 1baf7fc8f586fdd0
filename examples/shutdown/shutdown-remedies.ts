import { createPool, mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import {
  concatMap,
  groupBy,
  interval,
  map,
  merge,
  mergeMap,
  mergeWith,
  type Observable,
  of,
  range,
  Subject,
  startWith,
  switchMap,
  takeUntil,
  tap,
  timer,
} from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const newPool = () => createPool(worker, { size: 1, queueCapacity: 2 });
type Pool = ReturnType<typeof newPool>;

/** Stops a pipeline at its first result, by default with `close()`, and prints how it ends. */
async function show(
  name: string,
  pipeline: (pool: Pool) => Observable<number>,
  stop: (pool: Pool) => unknown = (pool) => pool.close(),
) {
  const pool = newPool();
  const ending = await pipeline(pool)
    .forEach((words) => {
      if (words > 0) stop(pool);
    })
    .then(
      () => 'completes',
      (error: Error) => error.name,
    );
  await pool.close();
  console.log(`${name}: ${ending}`);
}

const handled = { onInterrupted: () => undefined };
const texts$ = interval(1).pipe(map((n) => `text ${n}`));

// An endless inner Observable and side input. Without a remedy, close() would wait for ever.
const endless$ = of('connected').pipe(
  switchMap(() => texts$),
  mergeWith(texts$),
);
await show('pullFrom', (pool) => pullFrom(endless$).pipe(solveWith(pool, handled)));
await show(
  "waiting: 'cancel'",
  (pool) => endless$.pipe(solveWith(pool, handled)),
  (pool) => pool.close({ waiting: 'cancel' }),
);
const stop$ = new Subject<void>();
await show(
  'takeUntil',
  (pool) => endless$.pipe(takeUntil(stop$), solveWith(pool, handled)),
  (pool) => {
    stop$.next();
    return pool.close();
  },
);

// A stream for each file.
const linesOf = (file: number) => timer(5).pipe(concatMap(() => [`${file} a`, `${file} b`]));
const perFile = (pool: Pool) => concatMap((file: number) => linesOf(file).pipe(solveWith(pool)));
await show('a stream for each file', (pool) => range(5).pipe(perFile(pool)));
await show('one stream', (pool) => range(5).pipe(concatMap(linesOf), solveWith(pool, handled)));
const lastFile$ = new Subject<void>();
await show(
  'closing afterwards',
  (pool) => interval(10).pipe(takeUntil(lastFile$), perFile(pool)),
  () => lastFile$.next(),
);

// A stream for each group.
await show('a stream for each group', (pool) =>
  texts$.pipe(
    groupBy((text) => text.length),
    mergeMap(solveWith(pool, handled)),
  ),
);
await show('key', (pool) => texts$.pipe(solveWith(pool, { ...handled, key: (text) => text.length })));

// Operators that make the pool's stream an inner stream.
await show('startWith', (pool) => texts$.pipe(solveWith(pool), startWith(0)));
await show('merge with onInterrupted', (pool) => merge(texts$.pipe(solveWith(pool, handled)), of(0)));

// Every file that has been read is finished.
for (const [name, flatten] of Object.entries({ concatMap: concatMap(linesOf), mapAsync: mapAsync(linesOf) })) {
  let opened = 0;
  const files$ = pullFrom(Array(1_000).keys()).pipe(tap(() => opened++));
  await show(name, (pool) => files$.pipe(flatten, solveWith(pool, handled)));
  console.log(`  read more than 10 files: ${opened > 10}`);
}
