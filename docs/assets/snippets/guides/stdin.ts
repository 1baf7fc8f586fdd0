import { createInterface } from 'node:readline';
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const scheduler = () => createInterface({ input: process.stdin, crlfDelay: Infinity });

for await (const words of workerPool({ scheduler, worker, ordered: true })) console.log(words);
