// Counts the tasks of the input for the progress display. That happens while the job runs, which need not wait for it.

import {
  catchError,
  combineLatest,
  concatMap,
  EMPTY,
  from,
  last,
  map,
  type Observable,
  reduce,
  startWith,
  takeUntil,
} from 'rxjs';
import type { PoolStatus } from '../pool-api.js';
import { withTotal } from '../terminal/show-progress.js';
import { readBlocks } from './input-formats.js';
import { isBlank, isRegularInput, openInput, STDIN } from './input-lines.js';
import type { RunArguments } from './run-arguments.js';

/** Adds the total to each status once it is known. An input that can be read only once, or a queue, has none. */
export function withCountedTotal(status$: Observable<PoolStatus>, args: RunArguments): Observable<PoolStatus> {
  const { files, lines, queue } = args;
  if (queue || files.some((file) => file === STDIN || !isRegularInput(file))) return status$;
  const total$ = from(files).pipe(
    concatMap((file) => readBlocks(file, openInput(file), args)),
    reduce((count, block) => count + (lines ? block : block.filter((line) => !isBlank(line))).length, 0),
    // The job reports the same error when it gets there.
    catchError(() => EMPTY),
    takeUntil(status$.pipe(last())),
    startWith(undefined),
  );
  return combineLatest([total$, status$]).pipe(map(([total, status]) => withTotal(status, total)));
}
