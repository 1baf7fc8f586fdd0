// Takes the place of webpack's own pool, as far as terser-webpack-plugin uses it: `node --require ./webpack.cjs …`.
const { pathToFileURL } = require('node:url');
const { spreadArgs, createPool } = require('rearguard');
const { Compiler } = require('webpack');

Compiler.prototype.worker = function (file, { numWorkers }) {
  const pool = createPool(spreadArgs(pathToFileURL(file)), { size: numWorkers });
  this.hooks.shutdown.tapPromise('rearguard', async () => void (await pool.close()));
  return {
    run: (method, ...args) =>
      pool
        .solver(method)
        .run(args)
        .catch((error) => Promise.reject(error.cause ?? error)),
  };
};
