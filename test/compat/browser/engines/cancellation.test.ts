// These pages are not cross-origin isolated, so a solver that blocks its thread cannot see an abort.
import { expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./cancellation/page.js')>('cancellation');

test('the newest task does not wait for a cancelled one that blocks its worker', async () => {
  const page = await openPage();
  expect(await page.call('switchesQuery', {}, 1)).toBe('newest');
  expect(await page.call('switchesQuery', { concurrencyPerWorker: 2 }, 20)).toBe('newest');
  expect(await page.call('abortsCall')).toBe('newest');
});

test('unsubscribing from solveWith(worker) terminates a blocked worker before stopTimeout', async () => {
  const page = await openPage();
  expect(await page.call('unsubscribesFromOwnPool')).toBe('terminated');
});

test('a pool uses no Web Lock, which would keep the page out of the back/forward cache', async () => {
  const page = await openPage();
  expect(await page.call('locksOfRunningPool')).toEqual({ held: [], pending: [] });
});
