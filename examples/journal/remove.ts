import { appendFile } from 'node:fs/promises';
import { drainOnSignals, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom } from 'rxjs';

const worker = new URL('./words.worker.ts', import.meta.url);
const journal = fileJournal('counts.journal', { id: String, replay: 'none' });
const pool$ = workerPool({ scheduler: ['one', 'two words', 'now three words'], worker, journal });
drainOnSignals(pool$);

const save = (count: unknown) => appendFile('counts.txt', `${count}\n`);

// This throws if the job fails or if Ctrl-C cuts it short, so an unfinished job keeps its journal.
await lastValueFrom(pool$.pipe(saveWith(save)), { defaultValue: undefined });
journal.remove();
