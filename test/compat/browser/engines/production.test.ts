import { expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<Record<'solve' | 'closedAfterCancellation', (...args: string[]) => unknown>>('production');

test.each([
  ['a duplex stream as a result', 'results', 'duplex', 'which is a duplex stream'],
  ['an iterable without an iterator', 'results', 'broken', 'an iterable must return an iterator'],
  ['an unknown hook', 'unknown-hook', '', 'setUp'],
])('the production build reports %s', async (_, worker, task, message) => {
  const page = await openPage();
  await expect(page.call('solve', worker, task)).rejects.toThrow(message);
});

test('bitmaps that a threads.js worker emits after a cancellation are closed', async () => {
  const page = await openPage();
  expect(await page.call('closedAfterCancellation')).toBe(3);
});
