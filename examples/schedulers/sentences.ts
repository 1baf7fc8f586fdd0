import { fromProcess, type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type scheduler from './sentences.worker.ts';
import type wordsSolver from './words.worker.ts';

const tasks: WorkerOf<typeof scheduler> = new URL('./sentences.worker.ts', import.meta.url);
const worker: WorkerOf<typeof wordsSolver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({ scheduler: fromProcess(tasks, 1_000), worker });

const words = await lastValueFrom(counts$.pipe(reduce((sum, count) => sum + count, 0)));
console.log(`${words} words in 1000 sentences`);
