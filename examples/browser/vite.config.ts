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
  build: { outDir: '../../build/demo', emptyOutDir: true },
});
