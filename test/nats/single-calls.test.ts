import { MessagePort } from 'node:worker_threads';
import { openNatsPool } from 'rearguard/nats';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ValueWriter } from '../../src/base/serialization/value-writer.js';
import { packDown } from '../../src/base/wire/frame-codec.js';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { hosted, numbers } from '../support/nats/hosted.js';
import { natsServer } from '../support/nats/server.js';

const server = natsServer();
expectNothingLeftBehind();

/** Makes calls one after another, and counts how often the host has woken a thread. */
async function callInTurn(count: number, options: Parameters<typeof hosted>[1]) {
  const posts = vi.spyOn(MessagePort.prototype, 'postMessage');
  onTestFinished(() => posts.mockRestore());
  const { pool: address, host } = hosted(server().url, options);
  const pool = openNatsPool<number, number>(address);
  const results: number[] = [];
  for (const n of numbers(count)) results.push(await pool.run(n));
  const { lostWorkers } = await firstValueFrom(host.status$);
  await pool.close();
  await host.close();
  const wake = packDown({ type: 'wake' }, new ValueWriter({}));
  const wakes = posts.mock.calls.filter(([message]) => message === wake).length;
  return { results, wakes, lostWorkers };
}

it('a thread is woken ahead of each call but the first', async () => {
  expect(await callInTurn(50, {})).toEqual({ results: numbers(50), wakes: 49, lostWorkers: 0 });
});

it('to wake a thread that is being recycled does no harm', async () => {
  const outcome = await callInTurn(6, { recycle: { afterTasks: 1 } });
  expect(outcome).toEqual({ results: numbers(6), wakes: 5, lostWorkers: 0 });
});
