import { expect, test } from 'vitest';
import { serveSmallApp } from './support/small-app.js';

test('a threads.js worker runs in a page, by its URL and by a factory', async () => {
  const { url, page } = await serveSmallApp('threads-js');
  await page.goto(url);
  const expected = {
    values: [0, false, '', null],
    cents: 42,
    sizes: [2 ** 18, 0],
    uncaught: expect.stringMatching(/^WorkerLostError.*nobody catches this/),
    rejection: expect.stringMatching(/^WorkerLostError.*nobody handles this/),
    hang: expect.stringMatching(/^TaskTimeoutError/),
    sum: 5,
  };
  expect(await page.evaluate('globalThis.seen')).toEqual([expected, expected]);
});

test('a page that imports threads.js itself keeps its serializer, which the pool does not use', async () => {
  const { url, page } = await serveSmallApp('own-threads-js');
  await page.goto(url);
  expect(await page.evaluate('globalThis.seen')).toEqual([
    ['string', 4],
    ['object', 6],
  ]);
});
