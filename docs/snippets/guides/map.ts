import { openPool } from 'rearguard';

const pool = openPool<typeof import('./words.worker.js')>(new URL('./words.worker.js', import.meta.url));

console.log(await pool.map(['now three words', 'one', 'two words']));

await pool.close();
