import { resolve } from 'node:path';

export default [
  {
    entry: './page/main.js',
    output: { path: resolve('dist/page') },
  },
  {
    target: 'node26',
    entry: './node/main-with-worker.js',
    output: { path: resolve('dist/module'), module: true },
    // Otherwise Rspack puts what the worker imports into a second file, which the worker then cannot load.
    optimization: { splitChunks: false },
  },
  {
    target: 'node26',
    entry: './node/main-with-worker.js',
    output: { path: resolve('dist/commonjs') },
  },
];
