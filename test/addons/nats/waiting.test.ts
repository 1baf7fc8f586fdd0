import { expect, it, onTestFinished, vi } from 'vitest';
import { warnOfOutages } from '../../../src/addons/nats/connect.js';
import { pass } from '../../support/fake-time.js';

function warnings(): string[] {
  const said: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => void said.push(`${text}`));
  onTestFinished(() => spy.mockRestore());
  return said;
}

it('warns once per outage that the server is not responding', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const said = warnings();
  let flush = (): Promise<void> => Promise.resolve();
  const stop = warnOfOutages({ getServer: () => 'nats-1:4222', flush: () => flush() });
  const frozen = () => new Promise<void>(() => undefined);
  const away = () => Promise.reject(new Error('disconnected'));
  for (const [before, outage] of [frozen, away].entries()) {
    flush = () => Promise.resolve();
    await pass(60_000);
    expect(said).toHaveLength(before);
    flush = outage;
    await pass(5_000);
    expect(said[before]).toContain('waiting for the NATS server at nats-1:4222');
    await pass(60_000);
  }
  stop();
  expect([said.length, vi.getTimerCount()]).toEqual([2, 0]);
});
