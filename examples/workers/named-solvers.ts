import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type solvers from './text.worker.ts';

const worker: WorkerOf<typeof solvers> = new URL('./text.worker.ts', import.meta.url);
const pool = createPool(worker);

console.log(await pool.solver('hash').run('to be'));
console.log(await pool.solver('count').run({ text: 'to be or not to be', word: 'be' }));

const hashes$ = pullFrom(['or', 'not to']).pipe(solveWith(pool.solver('hash'), { ordered: true }));
await hashes$.forEach(console.log);

await pool.close();
