import { test } from 'vitest';
import { planOf, settingsOf } from '../../bench/chaos/nats/plan.mjs';
import { runSeed } from '../../bench/chaos/nats/run.mjs';

// For clusters, long partitions and the limit of 15 s, run `npm run chaos:nats` on an idle machine.
test('a partition and kills of all processes break no promise of the queue', { timeout: 240_000 }, async ({
  expect,
}) => {
  const settings = { ...settingsOf(1), ackWait: 3_000, limitMs: Number.POSITIVE_INFINITY };
  const plan = planOf(settings, ['cut-consumer', 'kill-publisher', 'kill-all']).map((fault) =>
    // Long enough for the consumer to lose its tasks.
    fault.kind === 'cut-consumer' ? { ...fault, forMs: 4_000 } : fault,
  );
  const { struck, complaints, logs } = await runSeed(settings, plan);
  expect({ struck, complaints, logs }).toEqual({ struck: 3, complaints: [], logs: undefined });
});
