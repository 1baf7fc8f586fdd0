import { globSync } from 'node:fs';
import { type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import type solver from './count-words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./count-words.worker.ts', import.meta.url);
const journal = fileJournal('words.journal', { id: (path: string) => path, incremental: true, replay: 'results' });
const counts$ = workerPool({ scheduler: globSync('*.txt').toSorted(), worker, journal, ordered: true });

const startedAt = Date.now();
for await (const { path, words, countedAt } of counts$) {
  console.log(`${path}: ${words} words (${countedAt < startedAt ? 'skipped' : 'counted'})`);
}
