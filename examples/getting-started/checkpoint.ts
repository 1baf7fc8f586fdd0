import { appendFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { saveWith, type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const limits = Array.from({ length: 30 }, (_, index) => (index + 1) * 10_000);

const journal = fileJournal('primes.journal', { id: (limit: number) => limit, replay: 'none' });
const pool$ = workerPool({ scheduler: limits, worker, journal });

async function save({ limit, count }: { limit: number; count: number }) {
  await sleep(250); // gives you time to interrupt the job
  await appendFile('primes.csv', `${limit},${count}\n`);
  console.log(`Saved ${limit}`);
}

pool$.pipe(saveWith(save)).subscribe();
