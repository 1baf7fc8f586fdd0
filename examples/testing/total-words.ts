import { type WorkerSource, workerPool } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';

export function totalWords(texts: string[], worker: WorkerSource<string, number>): Promise<number> {
  const counts$ = workerPool({ scheduler: texts, worker });
  return lastValueFrom(counts$.pipe(reduce((sum, count) => sum + count, 0)));
}
