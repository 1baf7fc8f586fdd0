import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { warnOfOutages } from '../../../src/addons/nats/connect.js';
import { checkServerVersion } from '../../../src/addons/nats/errors.js';
import { pass } from '../../support/fake-time.js';
import { warnings } from '../../support/warnings.js';

describe('the server version', () => {
  it.each(['2.10.27', '2.10.28', '2.11.0', '2.15.1', '3.0.0', 'v2.12.1-beta'])('is accepted if it is %s', (version) => {
    expect(() => checkServerVersion(version, 'here')).not.toThrow();
  });

  it.each(['2.9.10', '2.10.26', '1.99.99', '', 'what'])('is rejected if it is %j', (version) => {
    expect(() => checkServerVersion(version, '10.0.0.1:4222')).toThrow(
      `nats-server ${version} at 10.0.0.1:4222 is too old`,
    );
  });
});

describe('waiting', () => {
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
});
