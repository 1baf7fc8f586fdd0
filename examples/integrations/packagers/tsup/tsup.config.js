import { bundleWorkers } from 'rearguard/plugin';

export default {
  entry: ['node/main.js'],
  format: ['esm', 'cjs'],
  esbuildPlugins: [bundleWorkers.esbuild()],
};
