import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { alias } from '../../vitest.config.js';

const project = (name: string) => ({
  extends: true as const,
  test: {
    name,
    include: [`test/compat/${name}/**/*.test.ts`, ...(name === 'docs' ? ['docs/snippets/**/*.test.ts'] : [])],
  },
});

export default defineConfig({
  root: fileURLToPath(new URL('../..', import.meta.url)),
  resolve: { alias },
  test: {
    globalSetup: 'test/compat/install.mjs',
    silent: 'passed-only',
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 120_000 } },
    maxWorkers: 2,
    projects: ['runtimes', 'consumers', 'addons', 'browser', 'frameworks', 'package', 'docs', 'examples'].map(project),
  },
});
