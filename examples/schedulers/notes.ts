import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fromThread, type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type scheduler from './notes.worker.ts';
import type wordsSolver from './words.worker.ts';

/** Simulates a big file. */
const folder = await mkdtemp(join(tmpdir(), 'notes-'));
const path = join(folder, 'notes.json');
await writeFile(path, JSON.stringify(Array.from({ length: 5_000 }, (_, n) => ({ text: `note number ${n}` }))));

const tasks: WorkerOf<typeof scheduler> = new URL('./notes.worker.ts', import.meta.url);
const worker: WorkerOf<typeof wordsSolver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: fromThread(tasks, path),
  worker,
});

const words = await lastValueFrom(counts$.pipe(reduce((sum, count) => sum + count, 0)));
console.log(`${words} words in 5000 notes`);
await rm(folder, { recursive: true });
