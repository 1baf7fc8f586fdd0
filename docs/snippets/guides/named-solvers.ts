import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./text.worker.js')> = new URL('./text.worker.js', import.meta.url);
const pool = createPool(worker);

console.log(await pool.call.hash('to be'));
console.log(await pool.run({ text: 'to be or not to be', word: 'be' }, { solver: 'count' }));
for await (const hash of pullFrom(pullFrom(['or', 'not']).pipe(solveWith(pool, { solver: 'hash', ordered: true }))))
  console.log(hash);

await pool.close();
