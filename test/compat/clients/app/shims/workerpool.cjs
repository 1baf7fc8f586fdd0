// Takes the place of workerpool, as far as mocha uses it: `node --require ./workerpool.cjs …`. Workers inherit the flag.
const { availableParallelism } = require('node:os');
const { pathToFileURL } = require('node:url');

function pool(file, { maxWorkers }) {
  const options = { size: maxWorkers, isolation: 'process' };
  const own = require('rearguard').createPool(pathToFileURL(file), options);
  return {
    exec: (solver, args) =>
      own
        .solver(solver)
        .run(args)
        .catch((error) => Promise.reject(error.cause ?? error)),
    terminate: (force) => (force ? own.terminate() : own.close({ waiting: 'cancel' })),
    stats() {
      let stats;
      own.status$
        .subscribe(({ workers, queued }) => {
          stats = { totalWorkers: workers.length, pendingTasks: queued };
        })
        .unsubscribe();
      return stats;
    },
  };
}

const worker = ({ run }) =>
  require('rearguard/worker').exposeSolvers({
    run(args, { workerId }) {
      process.env.MOCHA_WORKER_ID = workerId - 1;
      return run(...args);
    },
  });

const exported = { pool, worker, cpus: availableParallelism(), isMainThread: false };
require.cache[require.resolve('workerpool')] = { loaded: true, exports: exported };
