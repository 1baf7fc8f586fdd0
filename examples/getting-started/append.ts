import { appendFile } from 'node:fs/promises';
import { batch, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { map } from 'rxjs';

const worker = new URL('./primes.worker.ts', import.meta.url);
const limits = Array.from({ length: 3_000 }, (_, index) => index);

// Start on a new line, in case a kill has cut the last one short.
await appendFile('counts.ndjson', '\n');

workerPool({ scheduler: limits, worker, journal: fileJournal('counts.journal', { id: String, replay: 'none' }) })
  .pipe(
    map((result) => `${JSON.stringify(result)}\n`),
    batch({ count: 100, time: 1_000 }),
    saveWith((lines) => appendFile('counts.ndjson', lines.join(''))),
  )
  .subscribe();
