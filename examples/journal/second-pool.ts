import { pullFrom, saveWith, solveWith, type WorkerOf } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import type append from './append.worker.ts';
import type words from './words.worker.ts';

const counter: WorkerOf<typeof words> = new URL('./words.worker.ts', import.meta.url);
const writer: WorkerOf<typeof append> = new URL('./append.worker.ts', import.meta.url);
const journal = fileJournal('counts.journal', { id: (text: string) => text, replay: 'none' });

pullFrom(['one', 'two words', 'now three words'])
  .pipe(
    solveWith(counter, { journal }),
    solveWith(writer), // these workers save
    saveWith((result) => result),
  )
  .subscribe();
