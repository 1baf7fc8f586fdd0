import { createInterface } from 'node:readline';
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
// The signal stops the reading if the run ends early.
const scheduler = (_: number, signal: AbortSignal) =>
  createInterface({ input: process.stdin, crlfDelay: Infinity, signal });

for await (const words of workerPool({ scheduler, worker, ordered: true })) console.log(words);
