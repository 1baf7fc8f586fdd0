// Takes the place of jest-worker, as far as terser-webpack-plugin uses it: `node --require ./jest-worker.cjs …`.
const { pathToFileURL } = require('node:url');
const { spreadArgs, createPool } = require('rearguard');

class Worker {
  constructor(file, { numWorkers, enableWorkerThreads }) {
    const isolation = enableWorkerThreads ? 'thread' : 'process';
    this.pool = createPool(spreadArgs(pathToFileURL(file)), { size: numWorkers, isolation });
  }
  transform(...args) {
    return this.pool
      .solver('transform')
      .run(args)
      .catch((error) => Promise.reject(error.cause ?? error));
  }
  // The workers write their output directly.
  getStdout() {}
  getStderr() {}
  end() {
    return this.pool.close();
  }
}

require.cache[require.resolve('jest-worker')] = { loaded: true, exports: { Worker } };
