import { openPool } from 'rearguard';

const pool = openPool(
  new URL('./hash.worker.js', import.meta.url),
);

const { hash } = await pool.run('package.json');
console.log(hash);

await pool.close();
