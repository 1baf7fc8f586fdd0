// Prints the results of a run whose worker and scheduler are given as paths: node paths.cjs ISOLATION
const { fromProcess, fromThread, workerPool } = require('rearguard');
const { toArray } = require('rxjs');

const isolation = process.argv[2];
const fromFile = isolation === 'process' ? fromProcess : fromThread;
workerPool({
  scheduler: fromFile(require.resolve('./tasks.worker.mjs'), {}),
  worker: require.resolve('./square.worker.mjs'),
  size: 1,
  ordered: true,
  isolation,
})
  .pipe(toArray())
  .subscribe((results) => console.log(JSON.stringify(results)));
