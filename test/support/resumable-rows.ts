import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { saveWith, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { catchError, EMPTY, type Observable, throwError } from 'rxjs';
import { folder } from './journaled.js';

/** The error with which a test stops a job. */
export const STOPPED = new Error('stopped');

/** Returns the rows of a chunk, of a batch of chunks, or of a single row. */
export const rowsIn = (value: unknown): number[] => [value].flat(Infinity) as number[];

/** Returns a job with a new journal, whose results are these chunks, in order. Each subscription resumes it. */
export function journaledChunks(chunks: readonly number[][], options?: Partial<FileJournalOptions<number>>) {
  return workerPool({
    scheduler: [...chunks.keys()],
    worker: inlineWorker((task: number) => chunks[task] as number[]),
    size: 1,
    ordered: true,
    journal: fileJournal(join(folder(), 'job.journal'), { replay: 'none', id: String, ...options }),
  });
}

/** Saves values with `saveWith`, and returns the saved rows. The save of `badRow` fails, which stops the job. */
export async function saveRows(
  values$: Observable<unknown>,
  { badRow, concurrency }: { badRow?: number | undefined; concurrency?: number } = {},
): Promise<number[]> {
  const saved: number[] = [];
  async function save(value: unknown, { signal }: { signal: AbortSignal }): Promise<void> {
    const rows = rowsIn(await turn(value));
    if (badRow !== undefined && rows.includes(badRow)) throw STOPPED;
    if (!signal.aborted) saved.push(...rows);
  }
  await values$
    .pipe(
      saveWith(save, { concurrency }),
      catchError((error) => (error === STOPPED ? EMPTY : throwError(() => error))),
    )
    .forEach(() => {});
  return saved;
}
