import commonjs from '@rollup/plugin-commonjs';
import nodeResolve from '@rollup/plugin-node-resolve';

export default [
  {
    input: ['page/main.js', 'page/square.worker.js'],
    plugins: [nodeResolve({ browser: true }), commonjs()],
    output: { dir: 'dist/page' },
  },
  {
    input: ['node/main.js', 'node/square.worker.js'],
    plugins: [nodeResolve(), commonjs()],
    output: [{ dir: 'dist/module' }, { dir: 'dist/commonjs', format: 'cjs' }],
  },
];
