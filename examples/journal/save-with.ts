import { appendFile } from 'node:fs/promises';
import { batch, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';

const worker = new URL('./words.worker.ts', import.meta.url);
const journal = fileJournal('words.journal', { id: String, replay: 'none' });

workerPool({ scheduler: ['one', 'two words', 'now three words'], worker, journal })
  .pipe(
    batch({ count: 100, time: 1_000 }),
    // If this write fails or the job is killed, the next run delivers the results again.
    saveWith((counts) => appendFile('counts.txt', `${counts.join('\n')}\n`)),
  )
  .subscribe();
