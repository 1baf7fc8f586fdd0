import { test } from 'vitest';
import { planOf, settingsOf } from '../../../bench/nats/chaos/plan.mjs';
import { runSeed } from '../../../bench/nats/chaos/run.mjs';

// For clusters, long partitions and the limit of 15 s, run `npm run chaos:nats` on an idle machine.
test.concurrent.for([settingsOf(1), settingsOf(2)])(
  'a partition and kills of all processes break no promise of $subject',
  { timeout: 240_000 },
  async (seed, { expect }) => {
    const settings = { ...seed, bin: process.env.NATS_SERVER_BIN, ackWait: 3_000, limitMs: Number.POSITIVE_INFINITY };
    const plan = planOf(settings, ['cut-host', 'kill-source', 'kill-all']).map((fault) =>
      // Long enough for the host to lose its tasks.
      fault.kind === 'cut-host' ? { ...fault, forMs: 4_000 } : fault,
    );
    const { struck, complaints, logs } = await runSeed(settings, plan);
    expect({ struck, complaints, logs }).toEqual({ struck: 3, complaints: [], logs: undefined });
  },
);
