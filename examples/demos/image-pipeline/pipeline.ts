import { createPool, pullFrom, sharedPool, solveWith, type WorkerOf, withPayload } from 'rearguard';
import type { Observable } from 'rxjs';
import type solvers from './image.worker.js';
import type { Filter } from './image.worker.js';

export interface Thumbnail {
  readonly file: File;
  readonly blob: Blob;
}

const worker: WorkerOf<typeof solvers> = () =>
  new Worker(new URL('./image.worker.ts', import.meta.url), { type: 'module' });

// Each worker holds one full-size photo at a time. `sharedPool` keeps the workers across hot reloads.
// If the filter falls behind, decoding pauses, so raw pixels cannot pile up between the stages.
const pool = sharedPool('images', () =>
  createPool(worker, { size: Math.min(navigator.hardwareConcurrency, 4), queueCapacity: 16 }),
);

/**
 * Emits a filtered thumbnail for each file. A file that fails goes to `onFailure`, and the others continue.
 * Unsubscribing cancels both stages.
 */
export function createThumbnails(
  files: readonly File[],
  filter: Filter,
  onFailure: (file: File, error: Error) => void,
): Observable<Thumbnail> {
  return pullFrom(files).pipe(
    solveWith(pool.solver('resize'), {
      processResult: (pixels, file) => ({ file, pixels }),
      deadLetters: ({ task, error }) => onFailure(task, error),
    }),
    solveWith(
      withPayload(pool.solver('applyFilter'), ({ pixels }) => ({ pixels, filter })),
      {
        transferList: ({ pixels }) => [pixels.data.buffer],
        processResult: (blob, { file }) => ({ file, blob }),
        deadLetters: ({ task, error }) => onFailure(task.file, error),
      },
    ),
  );
}
