import { expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./zones/page.js')>('zones');

// zone.js cannot follow a native `await`, so Angular's builder compiles it to promises.
const esbuild = { supported: { 'async-await': false, 'async-generator': false, 'for-await': false } };

test('each callback runs in the zone of its subscriber or caller', async () => {
  const page = await openPage({ esbuild });
  expect(await page.call('callbacksByZone')).toEqual({
    owner: ['factory'],
    status: ['complete', 'next'],
    quorum: ['next'],
    options: ['complete', 'deadLetters', 'next', 'onOutcome', 'onProgress', 'processResult', 'retry'],
    failure: ['error'],
    first: ['complete', 'next'],
    second: ['complete', 'next'],
    pipe: ['between', 'complete', 'mapAsync', 'next', 'pulled', 'scheduler'],
    run: ['onProgress', 'then'],
    events: ['complete', 'next'],
    rejection: ['catch', 'retry'],
    loop: ['body'],
    crash: ['error'],
  });
});

test('a pool keeps its timers, listeners and messages out of the zone of the app', async () => {
  const page = await openPage({ esbuild });
  expect(await page.call('tasksInZone')).toEqual([]);
  expect(await page.call('entriesOfOwner')).toBe(0);
});

test('the timers of an inline pool follow the virtual time of fakeAsync', async () => {
  const page = await openPage({ esbuild });
  expect(await page.call('resultsInFakeAsync')).toEqual(['pending', 'solved']);
});
