import { createPool, type WorkerOf } from 'rearguard';
import { catchError, filter, groupBy, map, mergeMap, of, Subject, switchMap, tap } from 'rxjs';
import type solver from './build.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./build.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

// Stands in for a file watcher.
const changes$ = of(
  { file: 'page.md', source: 'slow version 1' },
  { file: 'index.md', source: 'version 1' },
  { file: 'page.md', source: 'slow version 2' },
  { file: 'page.md', source: 'version 3' },
);

/** Emits the name of a file when its latest build has ended. */
const built$ = new Subject<string>();

function build({ file, source }: { file: string; source: string }) {
  return pool.run$(source).pipe(
    map((output) => `${file}: built ${output}`),
    // Without this, one failed build would end the builds of all files.
    catchError((error) => of(`${file}: ${error}`)),
    // `finalize` would also run for a cancelled build, and end the group of the newer one.
    tap({
      complete: () => built$.next(file),
      unsubscribe: () => console.log(`${file}: cancelled ${source}`),
    }),
  );
}

const builds$ = changes$.pipe(
  groupBy(({ file }) => file, {
    duration: ({ key }) => built$.pipe(filter((file) => file === key)),
  }),
  mergeMap((group$) => group$.pipe(switchMap(build))),
);

// Write the output synchronously here: an asynchronous write could finish after a newer one.
await builds$.forEach((line) => {
  console.log(line);
});
await pool.close();
