import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { fromThread, workerPool } from 'rearguard';
import { lastValueFrom } from 'rxjs';

/** Runs each kind of worker file in a thread and in a process, and saves the results or errors. */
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
  writeFileSync('results.json', JSON.stringify(results));
}
