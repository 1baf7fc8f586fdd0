import { expect, it } from 'vitest';
import { runApart } from '../../bench/chaos/apart.mjs';

// For more seeds, run `npm run chaos -- --lasting hosts --seeds 20`.
it('an open pool outlives sick hosts, outages and hosts that come and go, and its crew is whole at the end', async () => {
  expect((await runApart({ lasting: 'hosts', seed: 1 })).violations).toEqual([]);
}, 300_000);
