import { type DeadLetter, solveWith, type WorkerSource } from 'rearguard';
import { filter, map, type Observable } from 'rxjs';

const flaky = new URL('./flaky.worker.ts', import.meta.url);

/** Reads pages, two at a time. Reports each page that cannot be read and continues with the others. */
export function readPages(
  names$: Observable<string>,
  report: (letter: DeadLetter<string>) => void,
  worker: WorkerSource<string, string> = flaky,
): Observable<string> {
  return names$.pipe(
    map((name) => name.trim()),
    filter((name) => name !== ''),
    solveWith(worker, {
      size: 2,
      timeout: 1_000,
      retry: { count: 2, delay: (_error, retryCount) => 100 * 2 ** retryCount },
      deadLetters: { next: report },
    }),
  );
}
