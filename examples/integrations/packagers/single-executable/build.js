import { build } from 'esbuild';
import { bundleWorkers } from 'rearguard/plugin';

await build({
  entryPoints: ['node/main.js'],
  outfile: 'dist/main.cjs',
  bundle: true,
  platform: 'node',
  plugins: [bundleWorkers.esbuild({ inline: true })],
});
