import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { preview } from 'vite';
import { expect, onTestFinished, test } from 'vitest';
import { startBrowser } from '../browser/support/browsers.js';
import { browserBuildIn } from '../browser/support/builds.js';
import { codeIn } from '../consumers/build-app.js';
import { buildApp } from './build-app.js';

async function openApp(...buildArgs: string[]) {
  const folder = await buildApp('angular', 'ng', 'build', ...buildArgs);
  const output = join(folder, 'dist/app/browser');
  expect(browserBuildIn(codeIn(output))).toBe('production');
  const server = await preview({
    root: join(folder, 'dist/app'),
    configFile: false,
    logLevel: 'silent',
    build: { outDir: 'browser' },
    preview: { host: '127.0.0.1', port: 0 },
  });
  onTestFinished(() => server.close());
  const browser = await startBrowser('chromium');
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  await page.goto(`http://127.0.0.1:${(server.httpServer.address() as { port: number }).port}/`);
  return { page, errors, output };
}

test('an Angular app shows results as they arrive, and cancels its tasks when the component is destroyed', async () => {
  const { page, errors, output } = await openApp();
  // The page names its entry script and preloads what that imports. The pool is in a deferred chunk.
  const initial = readFileSync(join(output, 'index.html'), 'utf8').match(/[\w-]+\.js/g) ?? [];
  expect(initial).toContain('main.js');
  expect(initial.filter((name) => readFileSync(join(output, name), 'utf8').includes('WorkerLostError'))).toEqual([]);

  const results = page.getByRole('listitem');
  await expect.poll(() => results.allTextContents()).toContain('9592 primes below 100000');
  await expect.poll(() => results.count()).toBeGreaterThan(3);

  // The list never ends by itself: the tasks only stop if they are cancelled.
  await page.getByRole('button', { name: 'Close the list' }).click();
  await expect.poll(() => page.locator('p').textContent()).toMatch(/^\d+ tasks done, 0 running$/);
  expect(await results.count()).toBe(0);
  expect(errors).toEqual([]);
});

test('an Angular app with zone.js shows results from a plain field, and is stable while its pool is open', async () => {
  const { page, errors } = await openApp('--configuration', 'zone');
  for (const [limit, shown] of Object.entries({ 10: '4', 100: '4, 25', 1000: '4, 25, 168' })) {
    await page.locator('input').fill(limit);
    await page.locator('input').blur();
    await expect.poll(() => page.locator('output').textContent()).toBe(shown);
    expect(await page.locator('body').getAttribute('class')).toBe('stable');
  }
  expect(errors).toEqual([]);
});

test('an NgRx effect loads the pool lazily, outlives failed tasks and cancels outdated ones', async () => {
  const { page, errors } = await openApp('--configuration', 'ngrx');
  const shown = () => page.locator('output').textContent();
  const hasLoadedPool = () =>
    page.evaluate(async () => {
      const files = performance.getEntriesByType('resource').filter(({ name }) => name.endsWith('.js'));
      const scripts = await Promise.all(files.map(async ({ name }) => (await fetch(name)).text()));
      return scripts.some((script) => script.includes('maxQueue'));
    });
  await expect.poll(shown).toBe('Enter a limit');
  expect(await hasLoadedPool()).toBe(false);

  // NgRx resubscribes to an effect after each of its first ten errors.
  for (let round = 0; round < 12; round++) {
    await page.locator('input').fill('-1');
    await expect.poll(shown).toMatch(/^Failed: .*the limit must not be negative/);
    await page.locator('input').fill('100');
    await expect.poll(shown).toBe('25 primes');
  }
  expect(await hasLoadedPool()).toBe(true);

  // This task would occupy the only worker for years.
  await page.locator('input').fill('1000000000000');
  await expect.poll(shown).toBe('Counting');
  await page.locator('input').fill('1000');
  await expect.poll(shown).toBe('168 primes');
  expect(errors).toEqual([]);
});
