import { expect, test } from 'vitest';
import { serveSmallApp } from './support/small-app.js';

test('a serializer preserves class instances in a browser', async () => {
  const { url, page } = await serveSmallApp('serializer');
  await page.goto(url);
  expect(await page.evaluate('globalThis.seen')).toEqual([
    21,
    expect.stringMatching(/^TaskError.*the fuse has blown/),
    expect.stringMatching(/^OptionError: serializer is missing/),
  ]);
});
