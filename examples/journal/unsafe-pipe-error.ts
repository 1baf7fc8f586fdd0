import { workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';

const worker = new URL('./words.worker.ts', import.meta.url);
const journal = fileJournal('words.journal', { id: String, replay: 'none' });
const pool$ = workerPool({ scheduler: ['two words'], worker, journal });

// Refused, because the journal cannot tell when a subscriber has saved a result.
// Write pool$.pipe(saveWith((count) => console.log(count))).subscribe() instead.
pool$.subscribe({ next: console.log, error: (error) => console.log(error.name) });
