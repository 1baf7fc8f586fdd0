import { expect, it } from 'vitest';
import { crashChangingJob } from './journal/changing-job.mjs';
import { crashJob } from './journal/crash-job.mjs';
import { jobOf, randomFrom } from './journal/job.mjs';

// `npm run chaos:journal` does this with 300 kills.
it.each([
  ['processResult', { children: true, byId: false }],
  ['iterate', { count: 50, kills: 1 }],
  ['saveWith', { isolation: 'process', ordered: true }],
  ['batches', { saves: 1 }],
  ['failingSaves', { consumer: 'retries' }],
  ['output', {}],
])('a repeatedly killed job has no lost or incorrect results: %s %j', async (scenario, changes) => {
  const random = randomFrom(`1 ${scenario}`);
  const small = { count: 400, size: 2, kills: 2, workMs: 30 };
  const { violations, kills } = await crashJob({ ...jobOf(scenario, random), ...small, ...changes }, random);
  expect(violations).toEqual([]);
  expect(kills).toBeGreaterThan(0);
});

it.each(['saveWith', 'output'])(
  'an incremental job that changes between kills ends as a clean run: %s',
  async (consumer) => {
    const random = randomFrom(`1 incremental ${consumer}`);
    const small = { consumer, byId: true, count: 400, size: 1, isolation: 'thread', kills: 3, workMs: 20 };
    const { violations, changes } = await crashChangingJob({ ...jobOf('incremental', random), ...small }, random);
    expect(violations).toEqual([]);
    expect(changes).toBeGreaterThan(0);
  },
);

it('a job that is killed while it writes and replays segments loses no row, and keeps no unused segment', async () => {
  const random = randomFrom('1 segments');
  const changes = { consumer: 'iterate', count: 3, size: 1, kills: 4 };
  const { violations, orphaned, replayed } = await crashJob({ ...jobOf('segments', random), ...changes }, random);
  expect(violations).toEqual([]);
  expect(orphaned).toBeGreaterThan(0);
  expect(replayed).toBeGreaterThan(0);
});
