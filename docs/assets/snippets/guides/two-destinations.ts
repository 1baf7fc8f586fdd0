import { appendFile } from 'node:fs/promises';
import { mapAsync, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { merge } from 'rxjs';

const counts$ = workerPool({
  scheduler: ['one', 'two words', 'now three words'],
  worker: new URL('./words.worker.js', import.meta.url),
  journal: fileJournal('counts.journal', { id: String }),
});
const saveTo = (file: string) => counts$.pipe(mapAsync((count) => appendFile(file, `${count}\n`)));

merge(saveTo('counts.txt'), saveTo('backup/counts.txt')).subscribe();
