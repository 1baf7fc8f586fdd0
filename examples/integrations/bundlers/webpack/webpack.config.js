import { resolve } from 'node:path';

export default [
  {
    mode: 'production',
    entry: './page/main.js',
    output: { path: resolve('dist/page') },
    // The minifier of webpack 5.114.1 breaks code when it inlines functions. Version 5.114.4 does not need this line.
    optimization: { minimizeOptions: { javascript: { compress: { inline: false } } } },
  },
  {
    mode: 'production',
    target: 'node26',
    entry: './node/main-with-worker.js',
    output: { path: resolve('dist/module'), module: true },
    experiments: { outputModule: true },
    optimization: { minimize: false },
  },
  {
    mode: 'production',
    target: 'node26',
    entry: './node/main-with-worker.js',
    output: { path: resolve('dist/commonjs') },
    optimization: { minimize: false },
  },
];
