import { build } from 'esbuild';
import { bundleWorkers } from 'rearguard/plugin';

for (const inline of [false, true]) {
  await build({
    entryPoints: ['main.js'],
    outfile: `dist/${inline ? 'inline' : 'files'}/main.cjs`,
    bundle: true,
    platform: 'node',
    loader: { '.txt': 'file' },
    assetNames: 'assets/[name]-[hash]',
    outExtension: { '.js': '.cjs' },
    plugins: [bundleWorkers.esbuild({ inline })],
  });
}
