import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom } from 'rxjs';

async function run(): Promise<unknown[]> {
  const saved: unknown[] = [];
  const worker = pathToFileURL('page.worker.js');
  const journal = fileJournal('job.journal', { id: String, incremental: true, replay: 'none' });
  const pool$ = workerPool({ worker, scheduler: ['a.txt', 'b.txt'], size: 1, journal });
  await lastValueFrom(pool$.pipe(saveWith((result) => void saved.push(result))), { defaultValue: undefined });
  return saved;
}

/** Runs a job after each of several edits, and saves the results of each run. */
export async function check(): Promise<void> {
  const results: Record<string, unknown> = {};
  mkdirSync('pages');
  writeFileSync('pages/a.txt', 'a');
  writeFileSync('pages/b.txt', 'b');
  results.first = await run();
  results.unchanged = await run();
  writeFileSync('pages/a.txt', 'A');
  results['edited file'] = await run();
  writeFileSync('title.ts', "export const title: string = 'new';");
  results['edited module'] = await run();
  appendFileSync('tsconfig.json', '\n');
  results['edited tsconfig.json'] = await run();
  results['unchanged again'] = await run();
  writeFileSync('results.json', JSON.stringify(results));
}
