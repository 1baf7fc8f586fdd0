import { join } from 'node:path';
import { preview } from 'vite';
import { expect, test } from 'vitest';
import { startBrowser } from '../browser/support/browsers.js';
import { buildApp } from './build-app.js';

test('an Angular app shows results as they come, and cancels its tasks when the component goes', async () => {
  const folder = await buildApp('angular', 'ng', 'build');
  const server = await preview({
    root: join(folder, 'dist/app'),
    configFile: false,
    logLevel: 'silent',
    build: { outDir: 'browser' },
    preview: { host: '127.0.0.1', port: 0 },
  });
  const browser = await startBrowser('chromium');
  try {
    const page = await browser.newPage();
    const errors: Error[] = [];
    page.on('pageerror', (error) => errors.push(error));
    await page.goto(`http://127.0.0.1:${(server.httpServer.address() as { port: number }).port}/`);

    const results = page.getByRole('listitem');
    await expect.poll(() => results.allTextContents()).toContain('9592 primes below 100000');
    await expect.poll(() => results.count()).toBeGreaterThan(3);

    // The list never ends by itself: the tasks only stop if they are cancelled.
    await page.getByRole('button', { name: 'Close the list' }).click();
    await expect.poll(() => page.locator('p').textContent()).toMatch(/^\d+ tasks done, 0 running$/);
    expect(await results.count()).toBe(0);
    expect(errors).toEqual([]);
  } finally {
    await browser.close();
    await server.close();
  }
});
