import { expect, it, onTestFinished, vi } from 'vitest';
import { warnOfOutages } from '../../../src/addons/nats/connect.js';
import { pass } from '../../support/fake-time.js';
import { warnings } from '../../support/warnings.js';

it('warns once per outage that the server is not responding', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const logged = warnings();
  let flush = (): Promise<void> => Promise.resolve();
  const stop = warnOfOutages({ getServer: () => 'nats-1:4222', flush: () => flush() });
  const frozen = () => new Promise<void>(() => undefined);
  const disconnected = () => Promise.reject(new Error('disconnected'));
  for (const [before, outage] of [frozen, disconnected].entries()) {
    flush = () => Promise.resolve();
    await pass(60_000);
    expect(logged).toHaveLength(before);
    flush = outage;
    await pass(5_000);
    expect(logged[before]?.[0]).toContain('waiting for the NATS server at nats-1:4222');
    await pass(60_000);
  }
  stop();
  expect([logged.length, vi.getTimerCount()]).toEqual([2, 0]);
});
