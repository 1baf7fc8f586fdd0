import { test } from 'vitest';
import { runSeed } from '../../../bench/nats/chaos/run.mjs';
import { FEATURES } from '../../../bench/nats/chaos/workload.mjs';

// For ten seeds and more tasks, run `npm run chaos:nats`.
test.concurrent.for([
  { what: 'all features, ordered', seed: 1, features: FEATURES },
  { what: 'all features, by priority', seed: 2, features: FEATURES },
  // With keys, a new controller begins only when no task of the last one runs.
  { what: 'no keys', seed: 3, features: FEATURES.filter((feature) => feature !== 'key') },
])(
  'five kills of hosts, controller and server break no promise: $what',
  { timeout: 180_000 },
  async (settings, { expect }) => {
    const { struck, complaints } = await runSeed({ ...settings, tasks: 400, ms: 10, kills: 5, slots: 8, bytes: 0 });
    expect({ struck, complaints }).toEqual({ struck: 5, complaints: [] });
  },
);
