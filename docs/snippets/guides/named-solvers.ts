import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./text.worker.js')> = new URL('./text.worker.js', import.meta.url);
const pool = createPool(worker);

console.log(await pool.call.hash('to be'));
console.log(await pool.run({ text: 'to be or not to be', word: 'be' }, { solver: 'count' }));
for await (const hash of pool.iterate(['or', 'not'], { solver: 'hash', ordered: true })) console.log(hash);

await pool.close();
