import nodeResolve from '@rollup/plugin-node-resolve';
import { bundleWorkers } from 'rearguard/plugin';

export default [
  {
    input: 'page/main.js',
    plugins: [nodeResolve({ browser: true }), bundleWorkers.rollup()],
    output: { dir: 'dist/page' },
  },
  {
    input: 'node/main.js',
    plugins: [nodeResolve(), bundleWorkers.rollup()],
    output: { dir: 'dist/module' },
  },
];
