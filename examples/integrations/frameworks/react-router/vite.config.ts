import { reactRouter } from '@react-router/dev/vite';
import { bundleWorkers } from 'rearguard/plugin';
import { defineConfig } from 'vite';

export default defineConfig({
  plugins: [reactRouter(), bundleWorkers.vite()],
});
