import commonjs from '@rollup/plugin-commonjs';
import nodeResolve from '@rollup/plugin-node-resolve';
import { bundleWorkers } from 'rearguard/plugin';

export default [
  {
    input: 'page/main.js',
    plugins: [nodeResolve({ browser: true }), commonjs(), bundleWorkers.rollup()],
    output: { dir: 'dist/page' },
  },
  {
    input: 'node/main.js',
    plugins: [nodeResolve(), commonjs(), bundleWorkers.rollup()],
    output: { dir: 'dist/module' },
  },
];
