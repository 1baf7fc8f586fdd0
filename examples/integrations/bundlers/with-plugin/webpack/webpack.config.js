import { resolve } from 'node:path';
import { bundleWorkers } from 'rearguard/plugin';

const plugins = [bundleWorkers.webpack()];

export default [
  {
    mode: 'production',
    entry: './page/main.js',
    output: { path: resolve('dist/page') },
    // The minifier of webpack 5.114.1 breaks code when it inlines functions. Version 5.114.4 does not need this line.
    optimization: { minimizeOptions: { javascript: { compress: { inline: false } } } },
    plugins,
  },
  {
    mode: 'production',
    target: 'node26',
    entry: './node/main.js',
    output: { path: resolve('dist/commonjs') },
    optimization: { minimize: false },
    plugins,
  },
];
