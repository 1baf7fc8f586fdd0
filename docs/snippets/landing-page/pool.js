import { createPool } from 'rearguard';

const pool = createPool(
  new URL('./hash.worker.js', import.meta.url),
);

const { hash } = await pool.run('package.json');
console.log(hash);

await pool.close();
