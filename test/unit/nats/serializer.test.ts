import { natsPool } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { expect, it, vi } from 'vitest';
import { Money, serializer } from '../../fixtures/serializer/serializer.mjs';
import { warnings } from '../../support/fleet/fleet.js';
import { all } from '../../support/mission.js';
import { fleet, pass, settled } from './fleet.js';

const centsOf = (money: unknown): unknown => (money instanceof Money ? money.cents : money);

/** It takes as many milliseconds as it gets cents. A whole amount has a child. */
const pay = () =>
  vi.fn(async (money: Money, { enqueue }: TaskContext) => {
    await new Promise((resolve) => setTimeout(resolve, money.cents));
    if (money.cents % 100 === 0) enqueue(new Money(money.cents + 1001));
    return money;
  });

it('a run that is taken over gives instances, and needs the same serializer', async () => {
  const { where, host } = fleet();
  const solve = pay();
  host('one', 4, [], inlineWorker(solve, { serializer }));
  const scheduler = [100, 600, 701].map((cents) => new Money(cents));
  const options = { ...where, run: 'pay', scheduler, serializer, whenLeft: 'keep' } as const;
  const first: unknown[] = [];
  const leader = natsPool(options).subscribe((money) => first.push(centsOf(money)));
  await pass(400);
  leader.unsubscribe();
  await pass(5_000);
  const [refused] = await settled(all(natsPool({ ...options, serializer: undefined })));
  expect(`${refused}`).toContain('its option serializer differs');
  const [rest] = await settled(all(natsPool(options)));
  expect([first, (rest as unknown[]).map(centsOf).sort()]).toEqual([[100], [1101, 1601, 600, 701]]);
  expect(solve).toHaveBeenCalledTimes(5);
});

it('a result that controllers share is an instance for each', async () => {
  const { host, open } = fleet();
  const solve = pay();
  host('one', 2, [], inlineWorker(solve, { serializer }));
  const pools = [1, 2].map(() => open({ serializer, shared: { ids: true } }));
  await pass(100);
  const results = await settled(...pools.map((pool) => pool.run(new Money(501) as never, { id: 'same' })));
  expect([results.map(centsOf), solve.mock.calls.length]).toEqual([[501, 501], 1]);
});

it('a host that disagrees gets no task and no broadcast, and a pool without another fails', async () => {
  const warned = warnings();
  const { host, open } = fleet();
  const onBroadcast = vi.fn();
  host('old', 1, [], inlineWorker(pay(), { onBroadcast }));
  const [error] = await settled(open({ serializer }).run(new Money(1) as never));
  expect(`${error}`).toContain('serializer is missing in the worker file');
  host('new', 1, [], inlineWorker(pay(), { serializer }));
  await pass(100);
  const pool = open({ serializer });
  pool.broadcast(new Money(1));
  const results = await settled(...[1, 2, 3].map((cents) => pool.run(new Money(cents) as never)));
  expect(results.map(centsOf)).toEqual([1, 2, 3]);
  expect(onBroadcast).not.toHaveBeenCalled();
  expect(`${warned}`).toContain('host old gets no tasks of the pool fleet: serializer is missing');
});
