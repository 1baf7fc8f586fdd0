import { appendFileSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom, take, toArray } from 'rxjs';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const folder = mkdtempSync(join(tmpdir(), 'words-'));

const counts$ = workerPool({
  scheduler: ['one', 'two words', 'now three words', 'and here are five words'],
  worker,
  size: 1,
  journal: fileJournal(join(folder, 'words.journal'), { id: (text: string) => text }),
  // If the process is killed during this call, the next run repeats the call.
  processResult(count, text) {
    appendFileSync(join(folder, 'counts.txt'), `${count} ${text}\n`);
    return count;
  },
});

// Unsubscribing after two results simulates an interrupted job.
console.log(await lastValueFrom(counts$.pipe(take(2), toArray())));
// The next run, in this process or another one, emits the remaining results.
console.log(await lastValueFrom(counts$.pipe(toArray())));
