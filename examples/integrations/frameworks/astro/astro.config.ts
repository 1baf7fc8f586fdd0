import node from '@astrojs/node';
import { defineConfig } from 'astro/config';
import { bundleWorkers } from 'rearguard/plugin';

export default defineConfig({
  output: 'server',
  adapter: node({ mode: 'standalone' }),
  vite: { plugins: [bundleWorkers.vite()] },
});
