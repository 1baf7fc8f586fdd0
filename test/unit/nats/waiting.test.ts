import { natsPool } from 'rearguard/nats';
import { firstValueFrom, lastValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { warnOfOutages } from '../../../src/addons/nats/broker/dial.js';
import { StreamStore } from '../../../src/addons/testing/nats/stream-store.js';
import { fleet, type Job, jobs, pass, settled } from './fleet.js';

function warnings(): string[] {
  const said: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => void said.push(`${text}`));
  onTestFinished(() => spy.mockRestore());
  return said;
}

const ACK_WAIT = { ackWait: 3_000 };
const NO_HOST =
  'waiting for a host of the pool fleet: check the name, or start one with "npx rearguard host --name fleet --worker FILE"';

it('a run says within 5 s, and once, that it waits for a host', async () => {
  const [said, { where, host }] = [warnings(), fleet()];
  const last = lastValueFrom(natsPool<Job, unknown>({ ...where, scheduler: jobs('a', 1) }));
  await pass(5_000);
  expect(said).toEqual([NO_HOST]);
  await pass(60_000);
  host('ada', 1);
  expect(await settled(last)).toEqual(['a0']);
  expect(said).toEqual([NO_HOST]);
});

it('a run says within 5 s, and once, that its cluster has too few servers', async () => {
  const [said, { where, host }] = [warnings(), fleet()];
  const create = vi.spyOn(StreamStore.prototype, 'create');
  onTestFinished(() => create.mockRestore());
  create.mockReturnValue([{ kind: 'unavailable', message: 'no suitable peers for placement' }]);
  host('ada', 1);
  const last = lastValueFrom(natsPool<Job, unknown>({ ...where, scheduler: jobs('a', 1) }));
  for (const ms of [5_000, 10_000]) {
    await pass(ms);
    expect(said).toEqual([expect.stringMatching(/^waiting for servers .*_STATE.*no suitable peers/)]);
  }
  create.mockRestore();
  expect(await settled(last)).toEqual(['a0']);
});

it('a pool says so before its first task, and again when tasks wait after its last host has died', async () => {
  const [said, { nats, open, host }] = [warnings(), fleet()];
  const pool = open(ACK_WAIT);
  await pass(5_000);
  expect(said).toEqual([NO_HOST]);
  host('ada', 1);
  await pass(1_000);
  nats.host('ada').kill();
  await pass(60_000);
  expect(said).toEqual([NO_HOST]);
  pool.run({ name: 'a' }).catch(() => undefined);
  await pass(5_000);
  expect(said).toEqual([NO_HOST, NO_HOST]);
});

it('names the label that no host has, and is silent about tasks that wait for busy hosts', async () => {
  const [said, { open, host }] = [warnings(), fleet()];
  host('ada', 1, ['ssd']);
  const pool = open(ACK_WAIT);
  for (const on of ['gpu', 'ssd', 'ssd', undefined]) pool.run({ name: 'a', ms: 60_000 }, { on }).catch(() => undefined);
  await pass(5_000);
  expect(said).toEqual([
    expect.stringMatching(/^waiting for a host of the pool fleet with the label gpu: .* --labels gpu"$/),
  ]);
});

it('says once of each outage that the server does not answer', async () => {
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

it('a controller counts the redeliveries that its hosts count, also of tasks that were sent ahead', async () => {
  const [, { nats, open, host }] = [warnings(), fleet({ delay: 10 })];
  const ada = host('ada', 2);
  host('bob', 2);
  const pool = open(ACK_WAIT);
  const all = pool.map(jobs('a', 2_000).map((job) => ({ ...job, ms: 5 })));
  await pass(1_000);
  nats.host('bob').kill();
  await settled(all);
  const { redelivered } = await firstValueFrom(ada.status$);
  expect(redelivered).toBeGreaterThan(2);
  expect((await firstValueFrom(pool.status$)).retried).toBe(redelivered);
});
