import { defineConfig } from 'vite';

/** These optional headers make the page cross-origin isolated, so that it can share memory with its workers. */
const headers = {
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Embedder-Policy': 'require-corp',
};

export default defineConfig({
  base: './',
  server: { headers },
  preview: { headers },
  // Vite does not scan workers for dependencies by default, and reloads the page when it discovers one.
  optimizeDeps: { entries: ['index.html', '*.worker.ts'] },
  build: { outDir: '../../../build/demo', emptyOutDir: true },
});
