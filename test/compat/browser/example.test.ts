import { expect, test } from 'vitest';
import type { BrowserName } from '../../support/browsers.mjs';
import { IS_RELEASE } from '../release.js';
import { type Served, serveExample, serveExampleDev } from './support/app.js';
import { BROWSER, startBrowser } from './support/browsers.js';

const ways: [string, () => Promise<Served>][] = [['from a build', () => serveExample('examples/vite', 'build/vite')]];
if (IS_RELEASE) ways.push(['from a dev server', () => serveExampleDev('examples/vite')]);

test.each(ways)('the example in the guide counts the primes below a million, %s', async (_, serve) => {
  const served = await serve();
  try {
    await countsPrimes(BROWSER, served);
  } finally {
    await served.close();
  }
});

async function countsPrimes(name: BrowserName, served: Served): Promise<void> {
  const browser = await startBrowser(name);
  try {
    const page = await browser.newPage();
    let loads = 0;
    page.on('load', () => loads++);
    await page.goto(served.url);
    await expect.poll(() => page.locator('output').textContent()).toBe('78498 primes');
    expect(await page.locator('progress').getAttribute('value')).toBe('1');
    expect(await page.evaluate(() => crossOriginIsolated)).toBe(true);
    await expect.poll(() => page.workers()).toEqual([]);
    expect({ loads, warnings: served.warnings }).toEqual({ loads: 1, warnings: [] });
  } finally {
    await browser.close();
  }
}
