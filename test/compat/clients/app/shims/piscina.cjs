// Takes the place of piscina, as far as @swc/cli uses it: `node --require ./piscina.cjs …`.
const { pathToFileURL } = require('node:url');
const { createPool } = require('rearguard');

class Piscina {
  constructor({ filename, maxThreads, concurrentTasksPerWorker }) {
    this.pool = createPool(pathToFileURL(filename), {
      size: maxThreads,
      concurrencyPerWorker: concurrentTasksPerWorker,
    });
  }
  run(task) {
    return this.pool.run(task).catch((error) => Promise.reject(error.cause ?? error));
  }
}

require.cache[require.resolve('piscina')] = { loaded: true, exports: Piscina };
