import { createPool } from 'rearguard';

const pool = createPool(new URL('./outer.worker.js', import.meta.url), { size: 1 });

pool
  .run('worker')
  .then(console.log)
  .finally(() => pool.close());
