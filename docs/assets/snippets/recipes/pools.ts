import { crc32 } from 'node:zlib';
import { createPool, type WorkerOf } from 'rearguard';
import type solvers from './visits.worker.js';

const worker: WorkerOf<typeof solvers> = new URL('./visits.worker.js', import.meta.url);

export const pools = Array.from({ length: 3 }, () => createPool(worker, { size: 1 }));

export const poolFor = (key: string) => pools[crc32(key) % pools.length] as (typeof pools)[0];
