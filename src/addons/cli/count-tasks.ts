// Counts the tasks of the input for the progress display. That happens while the job runs, which need not wait for it.

import {
  catchError,
  combineLatest,
  concatMap,
  EMPTY,
  finalize,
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
    concatMap((file) => {
      const stream = openInput(file);
      // Unsubscribing would take effect only after the next block, which may be a whole JSON array.
      return from(readBlocks(file, stream, args)).pipe(finalize(() => stream.destroy()));
    }),
    reduce((count, block) => count + (lines ? block : block.filter((line) => !isBlank(line))).length, 0),
    // The job reports the same error when it gets there.
    catchError(() => EMPTY),
    takeUntil(status$.pipe(last())),
    startWith(undefined),
  );
  return combineLatest([total$, status$]).pipe(map(([total, status]) => withTotal(withoutTick(status), total)));
}

/**
 * The display gives a tick to a job that has stopped without cancelling a task, as it does not know of the unread ones.
 * So after a signal, which sets the exit code, it is not told of the stop. `TerminalOutput.end` then ends it.
 */
function withoutTick(status: PoolStatus): PoolStatus {
  const looksComplete = status.phase === 'stopped' && status.cancelled === 0;
  return looksComplete && process.exitCode !== undefined ? { ...status, phase: 'draining' } : status;
}
