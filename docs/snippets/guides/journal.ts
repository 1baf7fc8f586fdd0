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
  // Save results here: a call that a kill interrupts is made again.
  processResult(count, text) {
    appendFileSync(join(folder, 'counts.txt'), `${count} ${text}\n`);
    return count;
  },
});

// Leaving after two results is as good as a power cut.
console.log(await lastValueFrom(counts$.pipe(take(2), toArray())));
// The next run, here or in another process, solves what is left.
console.log(await lastValueFrom(counts$.pipe(toArray())));
