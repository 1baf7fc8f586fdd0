import { writeFile } from 'node:fs/promises';
import { type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom, tap, toArray } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const limits = Array.from({ length: 30 }, (_, index) => (index + 1) * 100_000);

const journal = fileJournal('report.journal', { id: (limit: number) => limit, replay: 'results' });
const counts$ = workerPool({ scheduler: limits, worker, journal, ordered: true }).pipe(
  tap(({ limit, count }) => console.log(`${count} primes below ${limit}`)),
  toArray(),
);

await writeFile('report.json', JSON.stringify(await lastValueFrom(counts$)));
