import { appendFile } from 'node:fs/promises';
import { saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';

const counts$ = workerPool({
  scheduler: ['one', 'two words', 'now three words'],
  worker: new URL('./words.worker.ts', import.meta.url),
  journal: fileJournal('counts.journal', { id: String, replay: 'none' }),
});

async function save(count: unknown) {
  await appendFile('counts.txt', `${count}\n`);
  await appendFile('backup/counts.txt', `${count}\n`);
}

counts$.pipe(saveWith(save)).subscribe();
