import { test } from 'vitest';
import { MODES, planOf, settingsOf } from './nats/plan.mjs';
import { runSeed } from './nats/run.mjs';

// For clusters, long partitions and the limit of 15 s, run `npm run chaos:nats -- --faults all` on an idle machine.
test.for(MODES)(
  '%s survives a partition and kills of all processes',
  { timeout: 240_000 },
  async (mode, { expect }) => {
    const settings = { ...settingsOf(mode, 1), ackWait: 3_000, limitMs: Number.POSITIVE_INFINITY };
    const plan = planOf(settings, ['cut-consumer', 'kill-caller', 'kill-all']).map((fault) =>
      // Long enough for the consumer to lose its tasks.
      fault.kind === 'cut-consumer' ? { ...fault, forMs: 4_000 } : fault,
    );
    const { struck, complaints, logs } = await runSeed(settings, plan);
    expect({ struck, complaints, logs }).toEqual({ struck: 3, complaints: [], logs: undefined });
  },
);
