import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { fromThread, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom } from 'rxjs';

/** Runs a job with a journal, and returns the results that it has saved. */
async function runWithJournal(tasks: number[]): Promise<unknown[]> {
  const saved: unknown[] = [];
  const worker = pathToFileURL('solver.worker.js');
  const journal = fileJournal('job.journal', { id: String, replay: 'none' });
  const pool$ = workerPool({ worker, scheduler: tasks, size: 1, workerData: { factor: 2 }, journal });
  await lastValueFrom(pool$.pipe(saveWith((result) => void saved.push(result))));
  return saved;
}

/** Runs each kind of worker file in a thread and in a process, then a job twice, and saves the results or errors. */
export async function check(): Promise<void> {
  const results: Record<string, unknown> = {};
  for (const kind of ['solver', 'threads', 'plain']) {
    for (const isolation of ['thread', 'process'] as const) {
      const worker = pathToFileURL(`${kind}.worker.js`);
      const scheduler = kind === 'solver' && isolation === 'thread' ? fromThread(pathToFileURL('scheduler.js')) : [21];
      const pool$ = workerPool({ worker, scheduler, isolation, size: 1, workerData: { factor: 2 } });
      results[`${kind} in a ${isolation}`] = await lastValueFrom(pool$).catch(String);
    }
  }
  results['a job with a journal'] = await runWithJournal([1]).catch(String);
  results['the job with another task'] = await runWithJournal([1, 2]).catch(String);
  writeFileSync('results.json', JSON.stringify(results));
}
