import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildApp, ROOT, servePreview } from './support/app.js';
import { startBrowser } from './support/browsers.js';

const PAGE = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="./main.js"></script>';

test('a worker of threads.js runs in a page, by its URL and by a factory', async () => {
  // As deep as its source, so that it finds the fixtures.
  const home = join(ROOT, 'build/browser/threads-js/page');
  rmSync(home, { recursive: true, force: true });
  cpSync(join(ROOT, 'test/compat/browser/threads-js'), home, { recursive: true });
  writeFileSync(join(home, 'index.html'), PAGE);
  await buildApp(home);
  const served = await servePreview(home, { isolated: false });
  onTestFinished(() => served.close());
  const browser = await startBrowser('chromium');
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(served.url);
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
