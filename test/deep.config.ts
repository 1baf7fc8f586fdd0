// The second tier, `npm run test:deep`: the explorer and the properties at full size, chaos, and real NATS servers.
import { defineConfig } from 'vitest/config';
import { alias } from '../vitest.config.js';
import { CACHED_NEWEST } from './support/nats/nats-server.mjs';
import { plainExports } from './support/plain-exports.js';
import { fullSize, ROOT, tier } from './support/tiers.js';

export default defineConfig({
  root: ROOT,
  plugins: [plainExports()],
  resolve: { alias },
  test: {
    ...tier('deep', {
      setup: 'test/support/nats/download.ts',
      stuckMinutes: 20 * Math.max(1, Number(process.env.PROPERTY_RUNS ?? 1)),
    }),
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // The explorer computes while the other tests wait for servers and time limits.
    maxWorkers: 3,
    env: { NODE_EXTRA_CA_CERTS: '' },
    // To load the sources again for each file would take a sixth of the time.
    isolate: false,
    projects: [
      fullSize('explorer'),
      { extends: true, test: { name: 'nats', include: ['test/nats/*.test.ts'] } },
      {
        extends: true,
        test: {
          name: 'nats-newest',
          include: ['test/nats/{chaos,permissions,queue}.test.ts'],
          env: { NATS_SERVER_BIN: CACHED_NEWEST },
        },
      },
      { extends: true, test: { name: 'chaos', include: ['test/chaos/*.test.ts'] } },
      fullSize('properties'),
      fullSize('isolated'),
    ],
  },
});
