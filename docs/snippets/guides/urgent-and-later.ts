import { openPool } from 'rearguard';

const pool = openPool<string, number>(new URL('./words.worker.js', import.meta.url), { size: 1 });

await Promise.all([
  pool.run('a', { delay: 200 }).then(() => console.log('later')),
  pool.run('b').then(() => console.log('plain')),
  pool.run('c', { priority: 10 }).then(() => console.log('urgent')),
]);

await pool.close();
