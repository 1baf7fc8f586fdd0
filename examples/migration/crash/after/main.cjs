const { createPool } = require('rearguard');

const pool = createPool(require.resolve('../read.worker.cjs'), { size: 1, isolation: 'process' });

pool
  .solver('read')
  .run('missing.txt')
  .catch((error) => console.log(String(error)))
  .finally(() => pool.close());
