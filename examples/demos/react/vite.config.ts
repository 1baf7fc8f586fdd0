import react from '@vitejs/plugin-react';
import { defineConfig } from 'vite';

export default defineConfig({
  plugins: [react()],
  // Vite does not scan workers for dependencies by default, and reloads the page when it discovers one.
  optimizeDeps: { entries: ['index.html', '**/*.worker.ts'] },
  build: { outDir: '../../../build/react', emptyOutDir: true },
});
