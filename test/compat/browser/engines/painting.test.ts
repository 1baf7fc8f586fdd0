import { expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./painting/page.js')>('painting');

const CONSUMERS = [
  'subscribe',
  'generator',
  'processResult',
  'onOutcome',
  'deadLetters',
  'two stages',
  'many streams',
  'before an error',
  'ordered release',
  'after a pause',
  'for await',
  'run',
  'aborted calls',
];

test('the event loop keeps running while a slow consumer receives many results', async () => {
  // Calls are batched only with shared memory.
  const page = await openPage({ isolated: true });
  for (const consumer of CONSUMERS) {
    const { total, mostInTurn } = await page.call('consume', consumer);
    expect.soft(total, consumer).toBe(300);
    expect.soft(mostInTurn, consumer).toBeLessThan(100);
  }
});

test('delivery needs neither timers nor frames, which a hidden page throttles', async () => {
  const js = 'if (globalThis.document) setTimeout = setInterval = requestAnimationFrame = () => 0;';
  const page = await openPage({ esbuild: { banner: { js } } });
  for (const consumer of ['subscribe', 'run'])
    expect(await page.call('consume', consumer)).toMatchObject({ total: 300 });
});

test('no result that waited for a slice arrives after an abort', async () => {
  const page = await openPage();
  expect(await page.call('resultsAfterAbort')).toBe(0);
});
