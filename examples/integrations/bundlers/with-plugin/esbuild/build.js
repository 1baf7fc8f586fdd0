import { build } from 'esbuild';
import { bundleWorkers } from 'rearguard/plugin';

const options = { bundle: true, format: 'esm', plugins: [bundleWorkers.esbuild()] };

await build({ ...options, entryPoints: ['page/main.js'], outdir: 'dist/page' });
await build({ ...options, entryPoints: ['node/main.js'], outdir: 'dist/module', platform: 'node' });
