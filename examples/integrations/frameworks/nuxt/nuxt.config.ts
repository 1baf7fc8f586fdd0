import { bundleWorkers } from 'rearguard/plugin';

export default defineNuxtConfig({
  nitro: { rollupConfig: { plugins: [bundleWorkers.rollup()] } },
});
