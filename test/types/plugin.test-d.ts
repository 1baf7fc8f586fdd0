import { type BuildOptions, build } from 'esbuild';
import { bundleWorkers } from 'rearguard/plugin';
import { defineConfig } from 'vite';

defineConfig({ plugins: [bundleWorkers.vite({ include: /\.job\.ts$/ })] });
const _options: BuildOptions = { plugins: [bundleWorkers.esbuild()] };
// @ts-expect-error: the plugin is for another bundler
void build({ plugins: [bundleWorkers.webpack()] });
// @ts-expect-error: a regular expression is required
bundleWorkers.vite({ include: 'job' });
bundleWorkers.esbuild({ inline: true });
// @ts-expect-error: only esbuild puts workers into the program
bundleWorkers.vite({ inline: true });
