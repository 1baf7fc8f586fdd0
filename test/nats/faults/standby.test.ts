import { natsPool, RunEndedError, type WhenLeft } from 'rearguard/nats';
import { firstValueFrom, ReplaySubject } from 'rxjs';
import { expect, it } from 'vitest';
import { expectNoChildLeft } from '../../support/nats/child.js';
import { endOf, hosted } from '../../support/nats/hosted.js';
import { standbyKnown, streamsOf } from '../../support/nats/operator.js';
import { distributed, failure } from '../../support/nats/runs.js';
import { natsServer } from '../../support/nats/server.js';

const server = natsServer();
expectNoChildLeft();

/** A leader that has delivered the result of task 0 and waits for more tasks. */
async function leading(name?: string, whenLeft?: WhenLeft) {
  const { pool } = hosted(server().url, name ? { name } : {});
  const tasks$ = new ReplaySubject<unknown>();
  const leader$ = natsPool({ ...pool, scheduler: tasks$, leaseTimeout: 60_000, whenLeft });
  const subscription = leader$.subscribe({ error: () => undefined });
  tasks$.next(0);
  await firstValueFrom(leader$);
  return { pool, tasks$, leader$, subscription };
}

async function withStandby(whenLeft?: WhenLeft) {
  const run = await leading(undefined, whenLeft);
  const standby = endOf(natsPool({ ...run.pool, scheduler: [0, 1, 2], ordered: true }));
  await standbyKnown(server().url, run.pool.name);
  return { ...run, standby };
}

it('a waiting controller fails with the error of the leader', async () => {
  const { tasks$, standby } = await withStandby();
  tasks$.next({ n: 1, do: 'throw' });
  expect(await standby).toBeInstanceOf(RunEndedError);
  expect(await standby).toMatchObject({ message: expect.stringContaining('no 1'), cause: { name: 'TaskError' } });
});

it('it fails if the leader was left', async () => {
  const { subscription, standby } = await withStandby();
  subscription.unsubscribe();
  expect(await standby).toBeInstanceOf(RunEndedError);
});

it('it completes if the leader has delivered everything', async () => {
  const { pool, tasks$, leader$, standby } = await withStandby();
  const leader = endOf(leader$);
  tasks$.next(1);
  tasks$.next(2);
  tasks$.complete();
  expect(await standby).toEqual([]);
  await leader;
  expect(await streamsOf(server().url, pool.name)).toEqual([]);
});

it('it is refused if the leader had other tasks', async () => {
  const { tasks$, standby } = await withStandby();
  for (const task of [1, 7]) tasks$.next(task);
  tasks$.complete();
  expect(await standby).toMatchObject({ name: 'OptionError', option: 'run' });
});

it('it takes over a run that is kept, without waiting for the lease', async () => {
  const { subscription, standby } = await withStandby('keep');
  subscription.unsubscribe();
  expect(await standby).toEqual([1, 2]);
});

it('it does not complete if it stood still while the run failed and was deleted', async () => {
  const run = distributed(server().url, { tasks: 3, ms: 0 });
  const { tasks$, leader$ } = await leading(run.name);
  const standby = run.controller();
  await standbyKnown(server().url, run.name);
  standby.freeze();
  const leader = endOf(leader$);
  tasks$.error(new Error('no more tasks'));
  await leader;
  standby.thaw();
  expect(await failure(standby)).toMatch(/^RunEndedError/);
});
