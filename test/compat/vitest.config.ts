// The third tier, `npm run test:compat`: the packed package and the pages, with other people's software.
import { defineConfig } from 'vitest/config';
import { alias } from '../../vitest.config.js';
import { ROOT, tier } from '../support/tiers.js';

/** One for each folder. Those with the longest files come first. */
const PROJECTS = [
  'runtimes',
  'consumers',
  'addons',
  'browser',
  'frameworks',
  'brokers',
  'package',
  'clients',
  'docs',
  'examples',
];

export default defineConfig({
  root: ROOT,
  resolve: { alias },
  test: {
    // Longer than a hook and a test together: their own limits say more, and stop no other file.
    ...tier('compat', { setup: 'test/compat/install.mjs', stuckMinutes: 30 }),
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 180_000 } },
    maxWorkers: 3,
    // Each process that starts would read these certificates. Only npm needs them.
    env: { NODE_EXTRA_CA_CERTS: '', CA_CERTS_FOR_NPM: process.env.NODE_EXTRA_CA_CERTS ?? '' },
    projects: PROJECTS.map((name) => ({
      extends: true,
      test: {
        name,
        // One page shows a test.
        include: [`test/compat/${name}/**/*.test.ts`, ...(name === 'docs' ? ['docs/snippets/**/*.test.ts'] : [])],
      },
    })),
  },
});
