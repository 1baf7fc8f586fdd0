const { Worker } = require('jest-worker');

const worker = new Worker(require.resolve('../read.worker.cjs'), { numWorkers: 1 });

worker
  .read('missing.txt')
  .catch((error) => console.log(String(error)))
  .finally(() => worker.end());
