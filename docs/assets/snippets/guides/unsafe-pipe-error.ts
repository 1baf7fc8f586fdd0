import { workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';

const worker = new URL('./words.worker.js', import.meta.url);
const pool$ = workerPool({ scheduler: ['two words'], worker, journal: fileJournal('words.journal') });

// Refused, because the journal cannot tell when a subscriber has saved a result.
// Write pool$.pipe(mapAsync(console.log)).subscribe() instead.
pool$.subscribe({ next: console.log, error: (error) => console.log(error.name) });
