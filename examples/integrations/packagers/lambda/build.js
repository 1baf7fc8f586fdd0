import { build } from 'esbuild';
import { bundleWorkers } from 'rearguard/plugin';

await build({
  entryPoints: ['node/handler.js'],
  outdir: 'dist',
  bundle: true,
  platform: 'node',
  plugins: [bundleWorkers.esbuild()],
});
