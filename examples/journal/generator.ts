import { appendFile } from 'node:fs/promises';
import { mapAsync, saveWith, type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const journal = fileJournal('rows.journal', { id: (text: string) => text, replay: 'none' });

// The generator receives one result, and not the whole job. So the journal knows which rows belong to that result.
async function* toRows(count: number) {
  for (let word = 1; word <= count; word++) yield `word ${word} of ${count}\n`;
}

workerPool({ scheduler: ['one', 'two words', 'now three words'], worker, journal })
  .pipe(
    mapAsync(toRows),
    saveWith((row) => appendFile('rows.txt', row)),
  )
  .subscribe();
