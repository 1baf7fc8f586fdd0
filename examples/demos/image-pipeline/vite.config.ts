import { defineConfig } from 'vite';

export default defineConfig({
  // Vite does not scan workers for dependencies by default, and reloads the page when it discovers one.
  optimizeDeps: { entries: ['index.html', '*.worker.ts'] },
  build: { outDir: '../../../build/image-pipeline', emptyOutDir: true },
});
