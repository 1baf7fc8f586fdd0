import { test } from 'vitest';
import { MODES, planOf, settingsOf } from '../../chaos/nats/plan.mjs';
import { runSeed } from '../../chaos/nats/run.mjs';

// For clusters and the limit on recovery time, run `npm run chaos:nats` on an idle machine.
test.concurrent.for(MODES)('%s survives kills of a consumer, the caller and the server', async (mode, { expect }) => {
  const settings = { ...settingsOf(mode, 1), ackWait: 1_000, limitMs: Number.POSITIVE_INFINITY };
  const plan = planOf(settings, ['kill-consumer', 'kill-caller', 'kill-server']).map((fault) => ({
    ...fault,
    delay: 0,
  }));
  const { struck, complaints, logs } = await runSeed(settings, plan);
  expect({ struck, complaints, logs }).toEqual({ struck: 3, complaints: [], logs: undefined });
});
