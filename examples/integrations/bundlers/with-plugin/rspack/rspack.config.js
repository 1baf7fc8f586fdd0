import { resolve } from 'node:path';
import { bundleWorkers } from 'rearguard/plugin';

const plugins = [bundleWorkers.rspack()];

export default [
  { entry: './page/main.js', output: { path: resolve('dist/page') }, plugins },
  { target: 'node26', entry: './node/main.js', output: { path: resolve('dist/commonjs') }, plugins },
];
