import { appendFileSync, mkdirSync } from 'node:fs';
import { saveWith, type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom, take, toArray } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
mkdirSync('build', { recursive: true });
const journal = fileJournal('build/words.journal', { id: (text: string) => text, replay: 'none' });
// This makes the example repeatable. A real job keeps its journal, or it could not resume.
journal.remove();

const counts$ = workerPool({
  scheduler: ['one', 'two words', 'now three words', 'and here are five words'],
  worker,
  size: 1,
  journal,
}).pipe(
  // If the process is killed during this call, the next run repeats the call.
  saveWith((count) => {
    appendFileSync('build/counts.txt', `${count}\n`);
    return count;
  }),
);

// Unsubscribing after two results simulates an interrupted job.
console.log(await lastValueFrom(counts$.pipe(take(2), toArray())));
// The next run, in this process or another one, emits the remaining results.
console.log(await lastValueFrom(counts$.pipe(toArray())));
