import { createPool, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.ts';
import url from './primes.worker.ts?worker&url';

const code = `import ${JSON.stringify(new URL(url, import.meta.url))}`;
// Never revoke this URL, because replacement workers need it.
const script = URL.createObjectURL(new Blob([code], { type: 'text/javascript' }));
const worker: WorkerOf<typeof solver> = () => new Worker(script, { type: 'module' });

export const openPool = () => createPool(worker, { size: 2 });
