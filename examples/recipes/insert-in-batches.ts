import { batch, solveWith, type WorkerSource } from 'rearguard';
import { concatAll, type OperatorFunction, pipe } from 'rxjs';
import type { Row, RowResult } from './insert.worker.ts';

// `retry`, `timeout` and `deadLetters` would apply to a whole batch. A batch runs again after a
// worker crash, so the insert must be safe to repeat. Do not replace `batch` with `bufferTime`,
// whose empty arrays pile up while the source is paused.
export function insertInBatches(
  worker: WorkerSource<Row[], RowResult[]>,
): OperatorFunction<Row, RowResult> {
  return pipe(
    // Emit a batch after 50 ms or 100 rows, whichever comes first.
    batch({ count: 100, time: 50 }),
    // The capacity counts batches, not rows.
    solveWith(worker, { size: 2, queueCapacity: 4 }),
    concatAll(),
  );
}
