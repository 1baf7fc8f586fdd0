import { build } from 'esbuild';
import { bundleWorkers } from 'rearguard/plugin';

await build({
  entryPoints: ['main.js'],
  outfile: 'dist/main.mjs',
  bundle: true,
  format: 'esm',
  platform: 'node',
  external: ['beside'],
  plugins: [bundleWorkers.esbuild({ inline: true })],
});
