import { defineConfig } from 'vite';

/** These headers make the page cross-origin isolated, so that it can share memory with its workers. */
const headers = {
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Embedder-Policy': 'require-corp',
};

export default defineConfig({
  server: { headers },
  preview: { headers },
  // Only the worker imports this module. Without this line the dev server finds it late and reloads the page.
  optimizeDeps: { include: ['rearguard/worker'] },
});
