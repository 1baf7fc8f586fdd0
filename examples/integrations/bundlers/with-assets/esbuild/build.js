import { build } from 'esbuild';
import { bundleWorkers } from 'rearguard/plugin';

await build({
  entryPoints: ['page/main.js'],
  outdir: 'dist/page',
  bundle: true,
  format: 'esm',
  loader: { '.js': 'jsx', '.jpg': 'file' },
  jsxFactory: 'element',
  assetNames: '[name]',
  plugins: [bundleWorkers.esbuild()],
});
