import { crc32 } from 'node:zlib';
import { createPool, type WorkerOf } from 'rearguard';
import type solvers from './visits.worker.ts';

const worker: WorkerOf<typeof solvers> = new URL('./visits.worker.ts', import.meta.url);

export const pools = Array.from({ length: 3 }, () => createPool(worker, { size: 1 }));

// A key always reaches the same worker. A crash loses that worker's state, so keep only what you
// can rebuild. A busy key delays the other keys of its pool.
export const poolFor = (key: string) => pools[crc32(key) % pools.length] as (typeof pools)[0];
