import { appendFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { batch, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { map } from 'rxjs';

function* limits(from: number) {
  for (let limit = from; limit < 3_000; limit++) yield limit;
}

const worker = new URL('./primes.worker.ts', import.meta.url);

workerPool({ scheduler: limits, worker, journal: fileJournal('primes.journal', { replay: 'none' }) })
  .pipe(
    map((result) => `${JSON.stringify(result)}\n`),
    batch({ count: 100 }),
    saveWith((rows) => appendFile('primes.ndjson.gz', gzipSync(rows.join('')))),
  )
  .subscribe(() => console.log('Saved a batch'));
