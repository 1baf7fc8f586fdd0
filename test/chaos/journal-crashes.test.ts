import { expect, it } from 'vitest';
import { crashJob } from '../../bench/chaos/journal/crash-job.mjs';
import { jobOf, randomFrom } from '../../bench/chaos/journal/job.mjs';

// `npm run chaos:journal` does this with 1,000 kills.
it.each([
  ['subscribe', { children: true, byId: false }],
  ['subscribe', { isolation: 'process', ordered: true }],
  ['iterate', { count: 50, kills: 1 }],
  ['transform', {}],
  ['mapAsync', {}],
  ['output', {}],
  ['large', { count: 8 }],
  ['flips', { count: 100, kills: 1, flips: 12 }],
])('a job that is killed again and again loses nothing and gives nothing wrong: %s %j', async (scenario, changes) => {
  const random = randomFrom(`1 ${scenario}`);
  const small = { count: 400, size: 2, kills: 2, workMs: 30 };
  const { violations, kills } = await crashJob({ ...jobOf(scenario, random), ...small, ...changes }, random);
  expect(violations).toEqual([]);
  expect(kills).toBeGreaterThan(0);
});
