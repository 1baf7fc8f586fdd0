import { pullFrom, saveWith, solveWith, type WorkerOf } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import type append from './append.worker.js';
import type words from './words.worker.js';

const counter: WorkerOf<typeof words> = new URL('./words.worker.js', import.meta.url);
const writer: WorkerOf<typeof append> = new URL('./append.worker.js', import.meta.url);
const journal = fileJournal('counts.journal', { id: (text: string) => text });

pullFrom(['one', 'two words', 'now three words'])
  .pipe(
    solveWith(counter, { journal }),
    solveWith(writer), // these workers save
    saveWith((result) => result),
  )
  .subscribe();
