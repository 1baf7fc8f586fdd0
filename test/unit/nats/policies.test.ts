import { TaskError } from 'rearguard';
import { natsPool } from 'rearguard/nats';
import { lastValueFrom, toArray } from 'rxjs';
import { expect, it } from 'vitest';
import { maxWait } from '../../../examples/policies/max-wait.js';
import { fleet, type Job, pass, settled } from './fleet.js';

const policies = [maxWait(1000)];

it('a policy drops a call that finds no host with its label', async () => {
  const { host, open } = fleet();
  host('one', 1);
  const pool = open({ policies });
  const ends = await settled(pool.run({ name: 'a' }, { on: 'gpu' }), pool.run({ name: 'b' }));
  expect(ends).toEqual([expect.any(TaskError), 'b']);
});

it('a stored run ends although a policy has dropped a task', async () => {
  const { host, where } = fleet();
  host('one', 1);
  await pass(100);
  const dropped: string[] = [];
  const run$ = natsPool<Job, string>({
    ...where,
    scheduler: [{ name: 'a', ms: 2000 }, { name: 'b' }],
    deadLetters: { next: ({ task }) => dropped.push(task.name) },
    policies,
  });
  expect(await settled(lastValueFrom(run$.pipe(toArray())))).toEqual([['a']]);
  expect(dropped).toEqual(['b']);
});
